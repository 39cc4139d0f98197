// Alarms on the page, against a real node and a real webhook.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { capital } from "../src/words.ts";
import { complaints, launch, SIZES, type Size, visitor } from "./support/browser.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { navigate } from "./support/navigation.ts";
import { Machine } from "./support/node.ts";
import { HOSTILE, openIn } from "./support/world.ts";

const UNIT = "<img src=x onerror=hacked=1>";
const LONG = "w".repeat(50);
/** With a size before it, this is as long as an id that the page derives. */
const WORD = "w".repeat(40);

const node = new Machine();
const got: string[] = [];
const webhook = createServer(async (request, response) => {
  const { alarm, event } = (await json(request)) as { alarm: string; event: string };
  got.push(`${alarm} ${event}`);
  response.end();
});
let browser: Browser;

before(async () => {
  [browser] = await Promise.all([
    launch(),
    node.up(),
    once(webhook.listen(0, "127.0.0.1"), "listening"),
  ]);
  const secret = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}/`;
  await node.call("action:credentials.store.v1", { name: "pager", secret });
});
after(async () => {
  await browser.close();
  await node.remove();
  webhook.close();
});

function measure(series: string, value: number): Promise<unknown> {
  const times = { time_us: Date.now() * 1_000, interval_us: 3_600_000_000 };
  return node.put(
    `/readings/${series}`,
    JSON.stringify({ value, unit: UNIT, quality: "good", ...times }),
  );
}

async function check(page: Page): Promise<void> {
  await checkWidth(page, page.url());
  await checkAccess(page, page.url());
  assert.equal(await page.locator("#page img, #page script").count(), 0);
}

const click = (page: Page, name: string) => page.getByRole("button", { name }).click();

for (const size of Object.keys(SIZES) as Size[]) {
  test(`on a ${size}, a person sets, tries, sees, changes and removes an alarm`, async () => {
    const [series, name] = [`${size}/${LONG}/temperature`, `${size}-${WORD}`];
    const title = `${capital(size)} ${WORD}`;
    await measure(series, -18);
    const page = await openIn(await visitor(browser, size), node, `#/sensors/${series}`);
    await page.getByRole("link", { name: "Set an alarm" }).click();
    await page.getByLabel("Name", { exact: true }).fill(HOSTILE);
    await page.getByLabel(`is above (${UNIT})`).fill("-15,5");
    await page.getByLabel("It must last for").selectOption("0");
    await page.getByLabel("the webhook pager").check();
    await page.getByText(/It will be called “Img src x/).waitFor();
    await check(page);
    await page.getByLabel("Name", { exact: true }).fill(`${size.toUpperCase()} ${WORD}`);
    await page.getByLabel("MQTT").check();
    await click(page, "Set the alarm");
    await page.getByText("In a terminal").click();
    await page.getByText("althing mqtt set").waitFor();
    await page.getByLabel("MQTT").uncheck();
    await click(page, "Set the alarm");
    await page.getByText("This alarm has never gone off.").waitFor();
    await click(page, "Send a test");
    await page.getByText("webhook:pager: sent").waitFor();

    await measure(series, -3);
    await navigate(page, "Home");
    const need = page.locator(".needs li", { hasText: `The alarm ${name} is on` });
    await need.getByText(`above -15.5 ${UNIT} since`).waitFor();
    await check(page);
    await need.getByRole("link").click();
    const history = page.getByRole("region", { name: "History" });
    await history.getByText("webhook:pager: sent").waitFor();
    await page.getByRole("main").getByRole("link", { name: "Alarms" }).click();
    await page.getByText(`When ${capital(size)}: temperature (${LONG}) is above`).waitFor();
    await check(page);
    await page.getByRole("link", { name: title, exact: true }).click();

    await click(page, "Change…");
    assert.equal(await page.getByLabel("is above").inputValue(), "-15.5");
    await page.getByLabel("is above").fill("0");
    await check(page);
    await click(page, "Set the alarm");
    await history.locator("li", { hasText: "changed its rule" }).getByText("pager: sent").waitFor();
    assert.deepEqual(got.splice(0), [`${name} trial`, `${name} on`, `${name} off`]);
    await click(page, "Remove…");
    await click(page, "Remove it");
    await page.getByRole("heading", { name: "Alarms" }).waitFor();
    await page.getByRole("link", { name: title, exact: true }).waitFor({ state: "detached" });
    await page.context().close();
  });
}

test("a person sets and changes an alarm on the needs, which has no sensor", async () => {
  const page = await openIn(await visitor(browser, "phone"), node, "#/alarms");
  await page.getByRole("link", { name: "Set an alarm" }).click();
  await page.getByLabel("Name", { exact: true }).fill("house");
  await page.getByLabel("of every problem").check();
  await click(page, "Set the alarm");
  await click(page, "Change…");
  await page.getByLabel("It must last for").selectOption("60");
  await click(page, "Set the alarm");
  await page.getByRole("link", { name: "there is a problem for 1m" }).waitFor();
  await page.getByRole("main").getByRole("link", { name: "Alarms" }).click();
  await page.getByText("When there is a problem for 1m.").waitFor();
  await page.context().close();
});

test("an alarm takes any name, and its form outlasts a look at Accounts", async () => {
  await measure("kitchen/probe/heat", 40);
  const page = await openIn(
    await visitor(browser, "phone"),
    node,
    "#/new-alarm/kitchen/probe/heat",
  );
  await page.getByLabel("Name", { exact: true }).fill("Жарко");
  await page.getByLabel("is above").fill("30");
  await page.getByLabel("It must last for").selectOption("0");
  await page.locator("form").getByRole("link", { name: "Accounts" }).click();
  await page.getByRole("heading", { name: "Accounts", exact: true }).waitFor();
  await page.goBack();
  await page.getByText("It will be called “Probe heat”.").waitFor();
  await click(page, "Set the alarm");
  await page.getByRole("heading", { name: "Probe heat" }).waitFor();
  await page.getByRole("region", { name: "History" }).getByText("Kitchen: heat (probe)").waitFor();
  await page.context().close();
});

test("no page asked anybody but its node, or broke its policy", () => {
  // The history may be asked for once more while its alarm goes.
  assert.deepEqual(
    complaints.filter((complaint) => !complaint.includes("status of 404")),
    [],
  );
});
