// One story on a phone, with a real node and a real broker. After `up`, nothing happens in a terminal.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { takenAt } from "./made-up/photos.ts";
import { complaints, launch, textOf, visitor } from "./support/browser.ts";
import { choose, goTo, press } from "./support/capsules.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { LOGIN, Mosquitto } from "./support/mosquitto.ts";
import { navigate, offered } from "./support/navigation.ts";
import { Machine, REPOSITORY } from "./support/node.ts";
import { openIn } from "./support/world.ts";

const STEP = { timeout: 90_000 };
const PICTURES = join(REPOSITORY, "packages/tasks/photo-thumbnails/tests/pictures");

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
  await navigate(page, "Devices", "Automations");
  await follow("Create an automation");
  await page.getByText("Is a plug or a sensor missing?").click();
  await field("Broker address").fill(`127.0.0.1:${broker.port}`);
  await page.getByLabel("User").fill(LOGIN.user);
  await field("Password").fill(LOGIN.password);
  await check();
  await press(page, "Connect");
  await press(page, "Record Cellar");
  await field("When").selectOption("Cellar: Humidity");
  await measure(60, page.getByText("Now 60 %").waitFor());
});

test("the dehumidifier's automation switches the plug on and off", STEP, async () => {
  const next = await broker.listen("zigbee2mqtt/dehumidifier/set");
  // The node sends the rule's state at once, and repeats each command, because this plug never confirms.
  const command = async (wanted: string): Promise<void> => {
    const sent = await next();
    assert.match(sent, /^(ON|OFF)$/);
    if (sent !== wanted) await command(wanted);
  };
  await field("Limit").fill("65");
  await field("Then").selectOption("switch Dehumidifier on");
  await field("Reset threshold").fill("55");
  await page.getByRole("radio", { name: "Off" }).check();
  await check();
  await press(page, "Save");
  await page.getByRole("heading", { name: "cellar-humidity" }).waitFor();

  const state = page.locator(".present");
  await measure(70, command("ON"));
  await state.getByText("On", { exact: true }).waitFor();
  await measure(50, command("OFF"));
  await state.getByText("Off", { exact: true }).waitFor();
  await check();
});

test("a sensor that does not announce itself is recorded by its topic", STEP, async () => {
  await goTo(page, "#/devices");
  await page.getByText("Record another topic").click();
  await field("Sensor topic").fill("zigbee2mqtt/cellar");
  await page.getByLabel("Field with the value").fill("humidity");
  await field("Place or device").fill("Shed");
  await field("What it measures").fill("Damp");
  await check();
  await press(page, "Add the sensor");
  await page.getByText("The series begins").waitFor();
  await goTo(page, "#/sensors/mqtt-in/shed/damp");
  await measure(47, page.getByText("47", { exact: true }).first().waitFor());
});

function photo(name: string, hour: number): [string, Buffer] {
  const jpeg = readFileSync(join(PICTURES, "progressive.jpg"));
  return [name, takenAt(jpeg, `2024:07:01 0${hour}:00:00`)];
}

function tile(shown: Page, name: string) {
  return shown.locator(".grid").getByRole("button", { name });
}

async function find(shown: Page, text: string): Promise<void> {
  await shown.getByLabel("Find files").fill(text);
  await shown.keyboard.press("Enter");
}

test("the person uploads photos, finds one, deletes it, and brings it back", STEP, async () => {
  await navigate(page, "Files");
  await choose(page, [photo("beach-private.jpg", 1)], "Add photos");
  await tile(page, "beach-private.jpg").waitFor();
  await press(page, "Options");
  await press(page, "New folder…");
  await page.getByLabel("Name of a new or existing folder").fill("..");
  await page.getByText("needs a name").waitFor();
  await page.getByLabel("Name of a new or existing folder").fill("holiday");
  await page.getByText("needs a name").waitFor({ state: "detached" });
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "holiday" }).waitFor();
  const photos = [photo("beach.jpg", 2), photo("harbour.jpg", 3), photo("lighthouse.jpg", 4)];
  await choose(page, photos, "Add photos");
  await page.getByText("3 of 3 files added.").waitFor();
  // Only pictures in sight are fetched.
  await press(page, "Close");
  for (const [name] of photos) await tile(page, name).locator("img").waitFor();
  await check();

  await find(page, "harb");
  await page.locator(".results").getByText("harbour.jpg").tap();
  await press(page, "Remove…");
  await press(page, "Remove it");
  await tile(page, "beach.jpg").waitFor();
  await tile(page, "harbour.jpg").waitFor({ state: "detached" });
  await follow("Trash");
  await press(page, "Restore all deleted files");
  await page.getByText("Restored 1 file.").waitFor();
  await page.goBack();
  await tile(page, "harbour.jpg").locator("img").waitFor();
});

test("a guest sees the shared folder, and nothing else", STEP, async () => {
  await page.getByRole("button", { name: "Share" }).tap();
  await press(page, "Create the link");
  const link = await page.locator(".secret code").innerText();
  const guest = await (await visitor(browser, "phone")).newPage();
  await guest.goto(link);
  await tile(guest, "harbour.jpg").locator("img").waitFor();
  assert.equal(await guest.locator(".grid button").count(), 3);
  assert.deepEqual(await offered(guest), []);
  await check(guest);
  await find(guest, "beach");
  await guest.locator(".results").getByText("beach.jpg").waitFor();
  await guest.getByText("Searching…").first().waitFor({ state: "detached" });
  assert.doesNotMatch(await textOf(guest), /beach-private/);

  // The node refuses, whatever the page offers.
  const [, token] = link.split("#token=");
  const others: [operation: string, input: object][] = [
    ["query:capsule.stat.v1", { path: "/beach-private.jpg" }],
    ["action:capsule.remove.v1", { path: "/holiday/beach.jpg" }],
    ["query:automation.list.v1", {}],
    ["query:readings.history.v1", { series: "mqtt-in/cellar/humidity" }],
    ["query:mqtt.show.v1", {}],
  ];
  for (const [operation, input] of others) {
    await assert.rejects(node.call(operation, input, token), /denied/, operation);
  }
  await goTo(guest, "#/automations");
  await guest.getByText("only lets you view what was shared").waitFor();
});

test("no page asked anybody but its node, or broke its policy", () => {
  // Before an upload, the page asks whether the name is free.
  assert.deepEqual(
    complaints.filter((complaint) => !complaint.includes("status of 404")),
    [],
  );
});
