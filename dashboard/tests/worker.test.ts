// The service worker, with a made-up node. The page registers it only on other machines, so the test does that.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { eventually } from "./home-network/program.ts";
import { MadeUpNode } from "./made-up/node.ts";
import { launch } from "./support/browser.ts";
import { buildPage } from "./support/build.ts";
import { masthead } from "./support/navigation.ts";
import { openIn } from "./support/world.ts";

test("the browser keeps the page's files and nothing else, and follows an upgrade", async (t) => {
  const { dir, remove } = buildPage();
  const node = new MadeUpNode(dir);
  const [browser] = await Promise.all([launch(), node.up()]);
  t.after(() => Promise.all([browser.close(), node.kill()]).then(remove));
  const page = await openIn(await browser.newContext(), node);
  assert.deepEqual(await page.evaluate(() => navigator.serviceWorker.getRegistrations()), []);
  await page.evaluate(() => navigator.serviceWorker.register("/sw.js").then(() => {}));
  await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
  await page.goto("about:blank");
  await page.goto(await node.page());
  await masthead(page).waitFor();
  assert.deepEqual(await kept(page), filesIn(dir));

  upgrade(dir);
  await page.reload();
  assert.match(await scriptOf(page), /upgraded/, "the first load has the new page");
  await eventually(async () => assert.deepEqual(await kept(page), filesIn(dir)));

  await node.kill();
  await page.reload();
  assert.match(await scriptOf(page), /upgraded/);
  await page.evaluate(() => location.assign("#/people"));
  await page.getByRole("heading", { name: "People", level: 1 }).waitFor();
});

function filesIn(site: string): string[] {
  return ["/", ...readdirSync(join(site, "assets")).map((name) => `/assets/${name}`)].sort();
}

/** The addresses in all of the browser's caches, without their origin. */
function kept(page: Page): Promise<string[]> {
  return page.evaluate(async () => {
    const all = await Promise.all((await caches.keys()).map((name) => caches.open(name)));
    const requests = (await Promise.all(all.map((cache) => cache.keys()))).flat();
    return requests.map(({ url }) => url.replace(location.origin, "")).sort();
  });
}

async function scriptOf(page: Page): Promise<string> {
  return (await page.locator("script[type=module]").getAttribute("src")) ?? "";
}

/** Gives the main script another name, as a new build does. */
function upgrade(site: string): void {
  const assets = readdirSync(join(site, "assets"));
  const old = assets.find((name) => /^index-.*\.js$/.test(name)) ?? assert.fail("no main script");
  const scripts = assets.filter((name) => name.endsWith(".js")).map((name) => `assets/${name}`);
  for (const file of ["index.html", "sw.js", ...scripts].map((name) => join(site, name))) {
    writeFileSync(file, readFileSync(file, "utf8").replaceAll(old, "index-upgraded.js"));
  }
  renameSync(join(site, "assets", old), join(site, "assets/index-upgraded.js"));
}
