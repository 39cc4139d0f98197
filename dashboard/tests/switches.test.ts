// Switches, buttons and their names on the page, with a real node and a real broker.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { complaints, launch, visitor } from "./support/browser.ts";
import { goTo, press } from "./support/capsules.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { LOGIN, Mosquitto } from "./support/mosquitto.ts";
import { Machine } from "./support/node.ts";
import { openIn } from "./support/world.ts";

const STEP = { timeout: 90_000 };
const MARKUP = "<img src=x> מטבח";

const node = new Machine();
const broker = new Mosquitto();
let browser: Browser;
let page: Page;

before(async () => {
  [browser] = await Promise.all([launch(), node.up(), broker.begin()]);
  await announce();
  const address = `mqtt://127.0.0.1:${broker.port}`;
  const credential = { name: "broker", secret: LOGIN.password, receivers: [address] };
  await node.call("action:credentials.store.v1", credential);
  await node.call("action:mqtt.set.v1", { address, user: LOGIN.user, credential: "broker" });
  page = await openIn(await visitor(browser, "phone"), node, "#/devices");
});
after(async () => {
  await browser.close();
  await node.remove();
  broker.end();
});

/** A leak sensor, a valve and a doorbell. */
async function announce(): Promise<void> {
  const leak = {
    name: "Протечка",
    device: { identifiers: ["0x01"], name: "Кухня" },
    state_topic: "home/leak",
    availability_topic: "home/leak/availability",
  };
  const valve = {
    device: { identifiers: ["0x02"], name: "Hauptventil Süd" },
    state_topic: "home/valve",
    command_topic: "home/valve/set",
  };
  const bell = {
    device: { identifiers: ["0x03"], name: "Door" },
    automation_type: "trigger",
    type: "button_short_press",
    subtype: "bell",
    topic: "home/bell",
  };
  await broker.publish("homeassistant/binary_sensor/0x01/leak/config", leak, "-r");
  await broker.publish("homeassistant/switch/0x02/switch/config", valve, "-r");
  await broker.publish("homeassistant/device_automation/0x03/bell/config", bell, "-r");
  await broker.publish("home/leak", "OFF", "-r");
  await broker.publish("home/valve", "ON", "-r");
}

/** The valve follows the automation on the screen. Until then, its own screen says that it has not. */
async function report(state: string): Promise<void> {
  await page.getByRole("link", { name: "Hauptventil Süd" }).click();
  const pending = page.getByText("It has not confirmed that.");
  await pending.waitFor();
  await broker.publish("home/valve", state, "-r");
  await pending.waitFor({ state: "detached" });
  await page.goBack();
}

function field(label: string) {
  return page.getByLabel(label, { exact: true });
}

/** The card of the only sensor of a device. */
function card(device: string) {
  return page.locator(".sensor", { has: page.locator(".place", { hasText: device }) });
}

async function check(): Promise<void> {
  await checkWidth(page, page.url());
  await checkAccess(page, page.url());
  assert.equal(await page.locator("#page img").count(), 0);
}

async function rename(button: string, title: string): Promise<void> {
  await press(page, button);
  await field("New name").fill(title);
  await check();
  await press(page, "Save the name");
  await field("New name").waitFor({ state: "detached" });
}

test("a recorded device keeps the name that it announces, and shows its state", STEP, async () => {
  // The broker keeps no press. In this order, the leak's state proves that the node listens to the bell.
  for (const device of ["Door", "Кухня"]) {
    await press(page, `Record ${device}`);
    await page.locator(".announced li", { hasText: device }).getByText("recorded").waitFor();
  }
  await goTo(page, "#/sensors");
  await card("Кухня").getByRole("link", { name: "Протечка" }).waitFor();
  await card("Кухня").getByText("Off", { exact: true }).waitFor();
  await broker.publish("home/bell", "ding");
  await card("Door").getByText("Last pressed").waitFor();
  await check();
});

test("a saved automation reads as its form did", STEP, async () => {
  const command = await broker.listen("home/valve/set");
  await goTo(page, "#/new-automation/");
  await field("When").selectOption("Кухня: Протечка");
  await field("Condition").selectOption("is on");
  await field("Then").selectOption("switch Hauptventil Süd off");
  assert.equal(
    await field("Afterwards").locator("option:checked").innerText(),
    "switch Hauptventil Süd on",
  );
  assert.equal(await field("If the sensor stops reporting").inputValue(), "");
  await page.getByRole("radio", { name: "None" }).check();
  await field("Afterwards").selectOption("do nothing");
  await field("Name").fill("Перекрыть воду");
  assert.equal(await field("Limit").count(), 0);
  await check();
  await press(page, "Save");
  await page.getByRole("heading", { name: "Перекрыть воду" }).waitFor();
  await page.getByText("When Кухня: Протечка is on, switch Hauptventil Süd off.").waitFor();

  await broker.publish("home/leak", "ON");
  assert.equal(await command(), "OFF");
  await report("OFF");
  await page.getByText("It is on, because Кухня: Протечка is on.").waitFor();
  await page.getByText("Switched on, because Кухня: Протечка is on.").waitFor();
  await press(page, "Change…");
  assert.equal(await field("Condition").locator("option:checked").innerText(), "is on");
  await check();
});

test("a second name without a Latin letter replaces no automation", STEP, async () => {
  const command = await broker.listen("home/valve/set");
  await goTo(page, "#/sensors");
  await card("Door").getByRole("link").click();
  await page.getByRole("link", { name: "Create an automation" }).click();
  await field("Condition").selectOption("is pressed");
  await field("Then").selectOption("switch Hauptventil Süd on");
  await page.getByText("More conditions").click();
  await field("Only if").selectOption("Кухня: Протечка");
  await field("Only if it is").selectOption("on");
  await field("Name").fill("Открыть воду");
  await press(page, "Save");
  await page.getByText(/is pressed, if Кухня: Протечка is on, switch Hauptventil Süd on/).waitFor();
  await broker.publish("home/bell", "ding");
  assert.equal(await command(), "ON");
  await report("ON");

  await rename("Rename…", MARKUP);
  await page.getByRole("heading", { name: MARKUP }).waitFor();
  await goTo(page, "#/automations");
  await page.getByRole("link", { name: "Перекрыть воду" }).waitFor();
  await page.getByRole("link", { name: MARKUP }).waitFor();
  await check();
});

test("the switch of an automation is recorded, and is switched by hand", STEP, async () => {
  const command = await broker.listen("home/valve/set");
  await goTo(page, "#/sensors");
  const valve = card("Hauptventil Süd");
  await valve.getByText("On", { exact: true }).waitFor();
  await press(page, "Switch off");
  assert.equal(await command(), "OFF");
  await valve.getByText("Waiting for the device…").waitFor();
  await broker.publish("home/valve", "OFF");
  await valve.getByText("Off", { exact: true }).waitFor();
  await valve.getByText("The change by hand ends").waitFor();
  await check();

  await valve.getByRole("link").first().click();
  await page.getByRole("button", { name: "Rename the device…" }).waitFor();
  // The node may have repeated the first command until the valve confirmed it.
  const next = await broker.listen("home/valve/set");
  await press(page, "Switch on");
  assert.equal(await next(), "ON");
  await page.getByText("The device has not reported that it is on.").waitFor();
  await page.locator(".newest").getByText("Off", { exact: true }).waitFor();
  await check();
});

test("a sensor and its device are renamed, and the device goes offline", STEP, async () => {
  await goTo(page, "#/sensors");
  await card("Кухня").getByRole("link").click();
  await rename("Rename…", MARKUP);
  await page.getByRole("heading", { name: MARKUP }).waitFor();
  await rename("Rename the device…", "Spüle");
  await page.locator(".lead", { hasText: "Spüle" }).waitFor();
  await broker.publish("home/leak/availability", "offline");
  await page.getByText("Offline since").waitFor();
  await check();
});

test("a series mentions the time in which no node was listening", STEP, async () => {
  await goTo(page, "#/sensors");
  await broker.publish("home/valve", "ON", "-q", "0");
  await card("Hauptventil Süd").getByText("On", { exact: true }).waitFor();
  await card("Hauptventil Süd").getByRole("link").first().click();
  await page.locator("canvas").waitFor();
  await node.kill();
  await node.up();
  await page.getByText("1 gap in which no node was listening").waitFor({ timeout: 60_000 });
  await check();
});

test("no page asked anybody but its node, or broke its policy", () => {
  assert.deepEqual(complaints, []);
});
