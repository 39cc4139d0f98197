// One story on a phone, with a real node and a real broker. After `up`, nothing happens in a terminal.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { complaints, launch, visitor } from "./support/browser.ts";
import { press } from "./support/capsules.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { LOGIN, Mosquitto } from "./support/mosquitto.ts";
import { Machine } from "./support/node.ts";
import { openIn } from "./support/world.ts";

const STEP = { timeout: 90_000 };

const node = new Machine();
const broker = new Mosquitto();
let browser: Browser;
let page: Page;

before(async () => {
  [browser] = await Promise.all([launch(), node.up(), broker.begin()]);
  page = await openIn(await visitor(browser, "phone", { hasTouch: true }), node);
});
after(async () => {
  await browser.close();
  await node.remove();
  broker.end();
});

/** A hygrometer and a plug announce themselves as Zigbee2MQTT does it. */
async function announce(): Promise<void> {
  const hygrometer = {
    name: "Humidity",
    device: { identifiers: ["0x01"], name: "Cellar" },
    state_topic: "zigbee2mqtt/cellar",
    value_template: "{{ value_json.humidity }}",
    unit_of_measurement: "%",
  };
  const plug = {
    device: { identifiers: ["0x02"], name: "Dehumidifier" },
    state_topic: "zigbee2mqtt/dehumidifier",
    command_topic: "zigbee2mqtt/dehumidifier/set",
    value_template: "{{ value_json.state }}",
    payload_on: "ON",
    payload_off: "OFF",
  };
  await broker.publish("homeassistant/sensor/0x01/humidity/config", hygrometer, "-r");
  await broker.publish("homeassistant/switch/0x02/switch/config", plug, "-r");
}

/** The hygrometer repeats its value until `seen`: the node may not have subscribed yet. */
async function measure<T>(humidity: number, seen: Promise<T>): Promise<T> {
  const clock = setInterval(() => void broker.publish("zigbee2mqtt/cellar", { humidity }), 500);
  return seen.finally(() => clearInterval(clock));
}

function field(label: string) {
  return page.getByLabel(label, { exact: true });
}

function follow(name: string): Promise<void> {
  return page.getByRole("link", { name, exact: true }).click();
}

async function check(shown = page): Promise<void> {
  await checkWidth(shown, shown.url());
  await checkAccess(shown, shown.url());
}

test("a person connects the broker, and records the cellar's sensor", STEP, async () => {
  await announce();
  await press(page, "More");
  await follow("Automations");
  await follow("Make an automation");
  await page.getByText("Is a plug or a sensor missing?").click();
  await field("Address of the broker").fill(`127.0.0.1:${broker.port}`);
  await page.getByLabel("User").fill(LOGIN.user);
  await field("Password").fill(LOGIN.password);
  await check();
  await press(page, "Connect");
  await press(page, "Record Cellar");
  await field("When").selectOption("Cellar: humidity");
  await measure(60, page.getByText("Now 60 %").waitFor());
});

test("the dehumidifier's automation switches the plug on and off", STEP, async () => {
  const command = await broker.listen("zigbee2mqtt/dehumidifier/set");
  await field("Limit").fill("65");
  await field("Then").selectOption("switch Dehumidifier on");
  await field("Limit of the way back").fill("55");
  await press(page, "Try on the past week");
  await page.getByText("It would not have come on.").waitFor();
  await check();
  await press(page, "Save");
  await page.getByRole("heading", { name: "cellar-humidity" }).waitFor();

  const state = page.locator(".present");
  assert.equal(await measure(70, command()), "ON");
  await state.getByText("On", { exact: true }).waitFor();
  assert.equal(await measure(50, command()), "OFF");
  await state.getByText("Off", { exact: true }).waitFor();
  await check();
});

test("no page asked anybody but its node, or broke its policy", () => {
  assert.deepEqual(complaints, []);
});
