import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { launch, visitor } from "./support/browser.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { Machine } from "./support/node.ts";
import { openIn } from "./support/world.ts";

const pi = new Machine(["--set", "capsules.keep=false"]);
const nas = new Machine();
let browser: Browser;

before(async () => {
  [browser] = await Promise.all([launch(), pi.up()]);
  await nas.join(pi);
});
after(async () => {
  await browser.close();
  await Promise.all([pi.remove(), nas.remove()]);
});

async function check(page: Page): Promise<void> {
  await checkWidth(page, page.url());
  await checkAccess(page, page.url());
}

test("the home page shows the doctor's warnings", async () => {
  const put = await nas.fetch("/v1/capsules/photo", { method: "PUT", body: "the only copy" });
  assert.ok(put.ok, await put.text());
  const page = await openIn(await visitor(browser, "phone"), pi, "#/");
  await page.getByText(/^\d warnings?$/).click();
  await page.getByText("Copies in the house do not survive").waitFor();
  await check(page);
  await page.context().close();
});

test("the only keeper is removed only after the loss was named and accepted", async () => {
  const page = await openIn(await visitor(browser, "phone"), pi, "#/machines");
  const machines = page.getByRole("list", { name: "Machines" });
  const press = (name: string) => machines.getByRole("button", { name, exact: true }).click();
  await machines.getByRole("button", { name: "Remove…" }).dblclick({ delay: 60 });
  await check(page);
  await press("Remove it");
  await machines.getByText("no other member has a complete copy of 1 file").waitFor();
  await check(page);
  assert.equal(await (await pi.fetch("/v1/capsules/photo")).text(), "the only copy");

  await press("Remove it and lose files");
  await machines.locator(".machine").nth(1).waitFor({ state: "detached" });
  await page.context().close();
});
