// The page of the manual, as it is written there, with the client that the node serves.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { complaints, launch, visitor } from "./support/browser.ts";
import { Machine, REPOSITORY } from "./support/node.ts";

function block(language: string): string {
  const manual = readFileSync(join(REPOSITORY, "docs/guides/other-systems/own-pages.md"), "utf8");
  return manual.split(`\n\`\`\`${language}\n`)[1]?.split("\n```")[0] ?? "";
}

test("a page of the owner calls operations with the token of the browser", async (t) => {
  const machine = new Machine();
  t.after(() => machine.remove());
  await machine.up();
  const folder = join(machine.data, "pages/notes");
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "index.html"), block("html"));
  writeFileSync(join(folder, "notes.js"), block("js"));
  await machine.call("action:kv.put.v1", { key: "/notes/first", value: "hello" });

  const browser = await launch();
  t.after(() => browser.close());
  const page = await (await visitor(browser, "phone")).newPage();
  const address = `${machine.address}/pages/notes`;
  await page.goto(address);
  await page.getByText("this browser is not signed in").waitFor();

  await page.goto(await machine.page());
  await page.waitForURL((url) => !url.hash.includes("token"));
  await page.goto(address);
  await page.getByText("/notes/first: hello").waitFor();

  const kinds = await page.evaluate(`import("/pages/althing/index.js").then(({ call, request }) => {
    const tries = [call("query:kv.get.v1", { key: "/none" }), request(location.origin.replace("http:", "https:"))];
    return Promise.all(tries.map((tried) => tried.catch((error) => error.kind)));
  })`);
  assert.deepEqual(kinds, ["not-found", "invalid"]);
  assert.deepEqual(
    complaints.filter((complaint) => !complaint.includes("status of 404")),
    [],
  );

  for (const path of ["..%2fcallers/local.token", "notes/none.js", "none/"]) {
    assert.equal((await fetch(`${machine.address}/pages/${path}`)).status, 404, path);
  }
});
