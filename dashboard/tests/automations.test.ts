// Automations on the page, against a real node.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { complaints, launch, visitor } from "./support/browser.ts";
import { goTo, press } from "./support/capsules.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { Machine } from "./support/node.ts";
import { HOSTILE, openIn } from "./support/world.ts";

const SERIES = "cellar/probe/temperature";

const node = new Machine();
let browser: Browser;

before(async () => {
  [browser] = await Promise.all([launch(), node.up()]);
});
after(async () => {
  await browser.close();
  await node.remove();
});

function measure(value: number): Promise<unknown> {
  const times = { time_us: Date.now() * 1_000, interval_us: 3_600_000_000 };
  const reading = { value, unit: "<img src=x>", quality: "good", ...times };
  return node.put(`/readings/${SERIES}`, JSON.stringify(reading));
}

async function check(page: Page): Promise<void> {
  await checkWidth(page, page.url());
  await checkAccess(page, page.url());
  assert.equal(await page.locator("#page img, #page script").count(), 0);
}

test("an automation is made from a chart, and then paused, changed and removed", async () => {
  await measure(4);
  const context = await visitor(browser, "phone", { timezoneId: "Europe/Berlin" });
  const page = await openIn(context, node, `#/sensors/${SERIES}`);
  const field = (label: string) => page.getByLabel(label, { exact: true });
  await page.getByRole("link", { name: "Create an automation" }).click();
  await field("Condition").selectOption("is below");
  await field("Limit").fill("1,500");
  const fault = await field("Limit").evaluate((input: HTMLInputElement) => input.validationMessage);
  assert.match(fault, /decimals or thousands/);
  await field("Limit").fill("−2,5");
  await field("Then").selectOption("call an operation");
  await field("Operation").selectOption("action:kv.put.v1");
  await page.getByLabel("Input").fill(JSON.stringify({ key: "/frost", value: HOSTILE }));
  await field("Name").fill("Frost guard");

  // A wrong field that is folded away comes into sight.
  await page.getByText("More conditions").click();
  await field("Only if").selectOption(SERIES);
  await page.getByText("More conditions").click();
  await press(page, "Save");
  await field("Only above").fill("-40");
  await press(page, "Test on the past week");
  await page.getByText("It would not have come on.").waitFor();
  await check(page);
  await press(page, "Save");
  await page.getByRole("heading", { name: "Frost guard" }).waitFor();

  await measure(-3);
  await page.locator(".present").getByText("On", { exact: true }).waitFor();
  await page.getByRole("region", { name: "History" }).getByText("On", { exact: true }).waitFor();
  await check(page);
  await page.getByRole("button", { name: "Pause" }).dblclick({ delay: 60 });
  await page.locator(".present").getByText("Paused", { exact: true }).waitFor();
  await press(page, "Resume");
  await page.getByRole("button", { name: "Pause" }).waitFor();

  await press(page, "Change…");
  assert.equal(await field("Time zone").inputValue(), "Europe/Berlin");
  await field("Limit").fill("-7.5");
  await press(page, "Save");
  await page.locator(".lead", { hasText: "7.5" }).waitFor();

  // Another person's change is not overwritten, and what was typed stays.
  await press(page, "Change…");
  await field("Limit").fill("-9");
  await node.call("action:automation.set.v1", { name: "frost-guard", stay_seconds: 60 });
  await press(page, "Save");
  await page.getByText("Refused.").waitFor();
  assert.equal(await field("Limit").inputValue(), "-9");

  await page.getByRole("main").getByRole("link", { name: "Automations" }).click();
  await page.getByRole("link", { name: "Frost guard" }).waitFor();
  await check(page);
  await page.getByRole("link", { name: "Create an automation" }).click();
  await field("Name").fill("Frost guard");
  await page.getByText("Another automation has this name.").waitFor();

  await page.goto(`${node.address}/#/automations/frost-guard`);
  await press(page, "Remove…");
  await press(page, "Remove it");
  await page.getByText("No automations yet").waitFor();
  await context.close();
});

test("a time of day, a need and a change each send a notice", async () => {
  await measure(4);
  const page = await openIn(await visitor(browser, "phone"), node);
  const field = (label: string) => page.getByLabel(label, { exact: true });
  const begin = async (subject: string) => {
    await goTo(page, "#/new-automation/");
    await field("When").selectOption(subject);
    await field("Then").selectOption("send a notification");
    await field("Text").fill(HOSTILE);
    await field("By MQTT").check();
  };
  const save = async (name: string) => {
    await check(page);
    await press(page, "Save");
    await page.getByRole("heading", { name }).waitFor();
    await page.locator(".lead", { hasText: "<img src=x" }).waitFor();
  };

  await begin("the time of day");
  await field("Time").fill("07:30");
  await press(page, "Test on the past week");
  await page.getByText("It would have come on 7 times.").waitFor();
  await save("at-07-30");
  await begin("there is a problem");
  await save("problems");
  await begin(SERIES);
  await field("Condition").selectOption("changes");
  await save("probe-temperature");
  await page.context().close();
});

test("no page asked anybody but its node, or broke its policy", () => {
  // The page may ask for the automation once more while it goes.
  assert.deepEqual(
    complaints.filter((complaint) => !complaint.includes("status of 404")),
    [],
  );
});
