// A valve with several rules, on a German phone, with a real node and a real broker.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Page, Request } from "playwright-core";
import type { Automation } from "../src/automations/types.ts";
import type { Output } from "../src/operations.ts";
import { complaints, launch, visitor } from "./support/browser.ts";
import { goTo, press } from "./support/capsules.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { LOGIN, Mosquitto } from "./support/mosquitto.ts";
import { Machine } from "./support/node.ts";
import { until } from "./support/until.ts";
import { openIn } from "./support/world.ts";

const STEP = { timeout: 90_000 };
const VALVE = "#/devices/valve/state";

const node = new Machine();
const broker = new Mosquitto();
let browser: Browser;
let page: Page;

before(async () => {
  [browser] = await Promise.all([launch(), node.up(), broker.begin()]);
  const address = `mqtt://127.0.0.1:${broker.port}`;
  const credential = { name: "broker", secret: LOGIN.password, receivers: [address] };
  await node.call("action:credentials.store.v1", credential);
  await node.call("action:mqtt.set.v1", { address, user: LOGIN.user, credential: "broker" });
  await record("bath/leak", "OFF");
  await record("sink/leak", "OFF");
  await record("washer/power", "2000", { kind: "measurement", unit: "W" });
  await recordSwitch("lamp/state", "ON", "OFF");
  await recordSwitch("valve/state", "OPEN", "CLOSE");
  page = await openIn(await visitor(browser, "phone", { locale: "de-DE" }), node);
});
after(async () => {
  await browser.close();
  await node.remove();
  broker.end();
});

/** The name of an input is also its topic. */
async function record(name: string, retained: string, more: object = {}): Promise<void> {
  await broker.publish(name, retained, "-r");
  await node.call("action:mqtt.add.v1", { name, topic: name, kind: "state", ...more });
}

async function recordSwitch(name: string, on: string, off: string): Promise<void> {
  const command = { topic: `${name}/set`, on, off };
  await broker.obey(command.topic, name);
  await record(name, on, { command, map: { [on]: 1, [off]: 0 } });
}

const HOUSEHOLD = "Everybody who lives here may switch it";

function field(label: string) {
  return page.getByLabel(label, { exact: true });
}

function reported(state: string): Promise<void> {
  return page.locator(".present").getByText(state, { exact: true }).waitFor();
}

async function check(): Promise<void> {
  await checkWidth(page, page.url());
  await checkAccess(page, page.url());
}

async function begin(name: string, subject: string, action: string): Promise<void> {
  await goTo(page, "#/new-automation/");
  await field("When").selectOption(subject);
  await field("Then").selectOption(action);
  await field("Name").fill(name);
}

async function save(name: string): Promise<Automation["rule"]> {
  await check();
  await press(page, "Save");
  await page.locator("form.sentence").waitFor({ state: "detached" });
  return ((await node.call("query:automation.show.v1", { name })) as Automation).rule;
}

/** Also checks that "Change" and "Save" alter nothing. */
async function saveTwice(name: string): Promise<Automation["rule"]> {
  const rule = await save(name);
  await press(page, "Change…");
  assert.deepEqual(await save(name), rule);
  return rule;
}

test("a retained value is shown without an age", STEP, async () => {
  await goTo(page, "#/sensors/mqtt-in/sink/leak");
  await page.getByText("Age unknown").waitFor();
  for (const topic of ["bath/leak", "sink/leak"]) await broker.publish(topic, "OFF");
  await page.getByText("Age unknown").waitFor({ state: "detached" });
});

test(
  "the first rule of a device asks for its safe state, and the second names the first",
  STEP,
  async () => {
    await begin("bath", "Bath: leak", "switch Valve off (CLOSE)");
    await page.getByText("In which state can Valve do no harm?").waitFor();
    assert.equal(await page.getByRole("radio", { checked: true }).count(), 0);
    await field("Off (CLOSE)").check();
    await field(HOUSEHOLD).uncheck();
    assert.equal((await saveTwice("bath")).silent, null);

    await begin("sink", "Sink: leak", "switch Valve off (CLOSE)");
    const line = page.getByText("Valve: its safe state is off. Also switched by bath.");
    await line.getByRole("link", { name: "Valve" }).click();
    await page.getByRole("heading", { name: "Valve", exact: true }).waitFor();
    await page.goBack();
    await line.waitFor();
    assert.equal(await page.getByRole("radio").count(), 0);
    assert.equal(await field("If the sensor stops reporting").count(), 0);
    await save("sink");
    await line.waitFor();
    await check();
  },
);

test(
  "one wet floor keeps the valve shut, also against a hand, and the page says why",
  STEP,
  async () => {
    await goTo(page, "#/devices");
    await page
      .getByRole("region", { name: "Switches" })
      .getByRole("button", { name: "Valve" })
      .click();
    await page.getByRole("link", { name: "Details of Valve" }).click();
    for (const topic of ["bath/leak", "sink/leak"]) await broker.publish(topic, "ON");
    await page.getByText("Wants it off (CLOSE), because Bath: leak is").waitFor();
    await broker.publish("bath/leak", "OFF");
    await page.getByText("Wants it on (OPEN), because Bath: leak is").waitFor();
    await page.getByText("It is off, because the automation sink wants it off").waitFor();
    for (const [hash, heading] of [
      [VALVE, "Valve"],
      ["#/sensors/mqtt-in/valve/state", "State"],
    ] as const) {
      await goTo(page, hash);
      await page.getByRole("heading", { name: heading, exact: true }).waitFor();
      await press(page, "Switch on (OPEN)");
      await page.getByText(/Refused.*sink keeps it off/).waitFor();
      await check();
    }
  },
);

test("a change by hand shows its end, and is handed back", STEP, async () => {
  await broker.publish("sink/leak", "OFF");
  await page.locator(".newest").getByText("On", { exact: true }).waitFor();
  await press(page, "Switch off (CLOSE)");
  await page.getByText(/The change by hand ends .* they want it on/).waitFor();
  await page.getByRole("link", { name: "Why this state?" }).click();
  await reported("Off (CLOSE)");
  await press(page, "Hand back to its rules");
  await reported("On (OPEN)");
  await field("For how long").selectOption("7 days");
  await press(page, "Switch off (CLOSE)");
  await page.getByText("The change by hand ends on").waitFor();
  await check();
});

test("a problem leads to the question for the safe state", STEP, async () => {
  const input = { topic: "lamp/state/set", payload: "OFF" };
  const on = { operation: "action:mqtt.publish.v1", input };
  // Only a rule that is older than its switch can lack a safe state.
  await node.call("action:mqtt.remove.v1", { name: "lamp/state" });
  await node.call("action:automation.set.v1", {
    name: "night",
    when: { kind: "time", at: "1:00" },
    on,
  });
  await record("lamp/state", "ON", {
    command: { topic: input.topic, on: "ON", off: "OFF" },
    map: { ON: 1, OFF: 0 },
  });
  await goTo(page, "#/");
  await page.locator(".needs li", { hasText: "has no safe state yet" }).getByRole("link").click();
  await field("A change by hand stands for").selectOption("3 hours");
  assert.equal(await page.getByRole("radio", { checked: true }).count(), 0);
  await field("None").check();
  await field(HOUSEHOLD).uncheck();
  await press(page, "Save");
  await page.getByText("Its safe state was set to none").waitFor();
  const lamp = (await node.call("query:switch.show.v1", {
    name: "lamp/state",
  })) as Output<"query:switch.show.v1">;
  assert.equal(lamp.by_hand_seconds, 10_800);
});

test(
  "one rule has several sensors, conditions and actions, and follows the sun",
  STEP,
  async () => {
    await begin("flood", "Bath: leak", "switch Valve off (CLOSE)");
    await press(page, "Add all of this kind (1 other)");
    await field("Any or all").selectOption("all");
    await press(page, "Add an action to Then");
    await field("Then, action 2").selectOption("switch Lamp on");
    await page.getByText("More conditions").click();
    await field("Only from: clock or sun").selectOption("sunset");
    await field("Only from: offset").selectOption("30 min before");
    await field("Only until: clock or sun").selectOption("sunrise");
    await field("Latitude").fill("52,5");
    await field("Longitude").fill("13.4");
    await field("Sat").check();
    await field("Only if").selectOption("Sink: leak");
    await press(page, "Add a condition");
    await field("Only if, condition 2").selectOption("Washer: power");
    await field("Only above, condition 2").fill("1,125");
    await field("Stay on for").selectOption("5 minutes");
    const rule = await saveTwice("flood");
    const lamp = (payload: string) => [
      { operation: "action:mqtt.publish.v1", input: { topic: "lamp/state/set", payload } },
    ];
    assert.deepEqual(rule, {
      ...rule,
      also_series: ["mqtt-in/sink/leak"],
      all: true,
      also_on: lamp("ON"),
      also_off: lamp("OFF"),
      also_if: [{ series: "mqtt-in/washer/power", above: 1.125, below: null }],
      only_between: { from: "sunset-30m", to: "sunrise" },
      place: { latitude: 52.5, longitude: 13.4 },
      days: ["sat"],
      stay_seconds: 300,
    });

    await begin("dusk", "the time of day", "switch Lamp on");
    await field("Time: clock or sun").selectOption("sunset");
    await field("Until").fill("23:00");
    assert.deepEqual((await saveTwice("dusk")).place, rule.place);
  },
);

test("a limit written as on the home page is refused, by alarms too", STEP, async () => {
  for (const [form, label] of [
    ["alarm", "is above (W)"],
    ["automation", "Limit"],
  ] as const) {
    await goTo(page, `#/new-${form}/mqtt-in/washer/power`);
    await field(label).fill("2.000");
    const fault = await field(label).evaluate((input: HTMLInputElement) => input.validationMessage);
    assert.match(fault, /decimals or thousands/);
  }
});

test("a rule for an unrecorded device asks about silence in plain sight", STEP, async () => {
  await field("Limit").fill("2000");
  for (const half of ["Then", "Afterwards"]) {
    await field(half).selectOption("send an MQTT message");
    await field(`${half}: details`).getByLabel("Topic").fill(`pump/${half}`);
  }
  await field("If the sensor stops reporting").selectOption("keep");
  await page.getByText("More conditions").click();
  await page.getByLabel("Only after it has been otherwise").check();
  const { silent, crossing } = await saveTwice("washer-power");
  assert.deepEqual([silent, crossing], ["keep", true]);
});

test("a recorded motion sensor keeps the delay that it announces", STEP, async () => {
  const motion = {
    device: { identifiers: ["1"], name: "Hall" },
    state_topic: "hall",
    off_delay: 45,
  };
  await broker.publish("homeassistant/binary_sensor/hall/motion/config", motion, "-r");
  await goTo(page, "#/devices");
  await press(page, "Record Hall");
  await page.locator(".announced").getByText("recorded").waitFor();
  const { inputs } = (await node.call("query:mqtt.show.v1", {})) as Output<"query:mqtt.show.v1">;
  assert.equal(Object.values(inputs).find(({ topic }) => topic === "hall")?.off_delay_s, 45);
  await check();
});

test("a search for devices that fails is soon repeated, also in a busy house", STEP, async () => {
  const porch = { device: { identifiers: ["2"], name: "Porch" }, state_topic: "porch" };
  await broker.publish("homeassistant/binary_sensor/porch/motion/config", porch, "-r");
  await goTo(page, "#/machines");
  await page.locator(".announced").waitFor({ state: "detached" });
  const asks = (request: Request, operation: string) => !!request.postData()?.includes(operation);
  let hasFailed = false;
  await page.route("**/v1/call", async (route) => {
    if (hasFailed || !asks(route.request(), "mqtt.discover")) return route.fallback();
    hasFailed = true;
    // A change in the realm schedules the next search for a minute later.
    const noticed = page.waitForRequest((request) => asks(request, "mqtt.show"));
    await node.call("action:kv.put.v1", { key: "/busy", value: "1" });
    await noticed;
    const error = { kind: "unavailable", message: "the broker did not answer" };
    return route.fulfill({ status: 503, json: { error } });
  });
  await goTo(page, "#/devices");
  await page.getByRole("button", { name: "Record Porch", exact: true }).waitFor();
  assert.ok(hasFailed);
  await page.unroute("**/v1/call");
});

test(
  "a tile switches only by a named button, and shows no state that was not reported",
  STEP,
  async () => {
    const command = { topic: "door/set", on: "LOCK", off: "UNLOCK" };
    await record("door/state", "ON", { command });
    const nextCommand = await broker.listen(command.topic);
    await goTo(page, "#/");
    const tile = page.locator(".switch-tile", { hasText: "Door" });
    const head = tile.getByRole("button", { name: "Door On (LOCK)" });
    await head.dblclick();
    await broker.publish(command.topic, "nothing came before");
    assert.equal(await nextCommand(), "nothing came before");
    await head.click();
    await check();
    await press(page, "Switch off (UNLOCK)");
    assert.equal(await nextCommand(), "UNLOCK");
    await head.click();
    await tile.getByText("The device has not reported that it is off.").waitFor();
    await broker.publish("door/state", "OFF");
    await tile.getByRole("button", { name: "Door Off (UNLOCK)" }).waitFor();
  },
);

test("a device is put in a room, and taken out again", STEP, async () => {
  for (const [room, place] of [
    ["<b>Küche", '.room:has(h3:text-is("<b>Küche"))'],
    ["", ".room.unplaced"],
  ] as const) {
    await goTo(page, VALVE);
    await field("Room").fill(room);
    await press(page, "Set the room");
    await page.getByText("Saved.").waitFor();
    await goTo(page, "#/");
    await page.locator(place).getByRole("button", { name: "Valve" }).waitFor();
  }
});

async function addSensor(topic: string, place: string): Promise<void> {
  await field("Sensor topic").fill(topic);
  await field("Place or device").fill(place);
  await field("What it measures").fill("Temperature");
  await press(page, "Add the sensor");
  await page.getByRole("link", { name: `${place}: Temperature` }).waitFor();
}

test("a sensor takes any name, is listed before it reports, and is corrected", STEP, async () => {
  await goTo(page, "#/devices");
  await page.getByText("Record another topic").click();
  await addSensor("fridge", "Kühlschrank");
  await addSensor("sofa-mistyped", "Диван");
  await page.getByRole("button", { name: "Change Диван: Temperature" }).click();
  await field("Topic").fill("sofa");
  await check();
  await press(page, "Save");
  await page.getByText("from sofa, silent after 3 hours").waitFor();
  await goTo(page, "#/sensors");
  await page.getByRole("heading", { name: "Waiting for a first reading" }).waitFor();
  await page.getByRole("link", { name: "Диван: Temperature" }).waitFor();
  await check();
});

test("each room shows its own sensors, also after a star was pressed", STEP, async () => {
  const star = (pressed: boolean) =>
    page.getByRole("button", { name: "on the home page", pressed });
  const place = async (device: string, room: string) => {
    await goTo(page, `#/sensors/mqtt-in/${device}`);
    await page.getByText(`ID: mqtt-in/${device}`).waitFor();
    await field("Room").fill(room);
    await press(page, "Set the room");
    await page.locator(".room-form button:enabled").waitFor();
  };
  const cards = (room: string) => page.locator(`.room:has(h3:text-is("${room}")) .sensor`);
  for (const topic of ["fridge", "sofa"]) await broker.publish(topic, "7", "-r");
  await place("kuhlschrank/temperature", "Kitchen");
  await place("washer/power", "kitchen");
  await star(true).dblclick({ delay: 60 });
  await star(false).waitFor();
  await place("device/temperature", "Lounge");
  await goTo(page, "#/");
  await cards("Lounge").getByRole("link", { name: "Temperature" }).waitFor();
  assert.deepEqual(await cards("Kitchen").getByRole("link").allInnerTexts(), ["Temperature"]);
  const { rooms } = (await node.call("query:title.list.v1", {})) as Output<"query:title.list.v1">;
  assert.equal(rooms?.["mqtt-in/washer"], "Kitchen");
});

test("the chart of a switch is labelled off and on", STEP, async () => {
  await page.evaluate(`{
    window.drawn = new Set();
    const { fillText } = CanvasRenderingContext2D.prototype;
    CanvasRenderingContext2D.prototype.fillText = function (text, ...place) {
      drawn.add(text);
      fillText.call(this, text, ...place);
    };
  }`);
  await goTo(page, "#/sensors/mqtt-in/valve/state");
  await until("the labels", () => page.evaluate(`drawn.has("On") && drawn.has("Off")`));
});

test("a sensor is removed, and a new address asks for the password again", STEP, async () => {
  await goTo(page, "#/devices");
  await page.getByRole("button", { name: "Remove Диван: Temperature" }).click();
  await press(page, "Remove it");
  await page.getByRole("link", { name: "Диван: Temperature" }).waitFor({ state: "detached" });
  await press(page, "Change the broker…");
  await field("Broker address").fill(`localhost:${broker.port}`);
  await page.locator("input[type=password]:invalid").waitFor();
  await press(page, "Cancel");
});

test("a token for the lamp switches it, and only looks at the valve", STEP, async () => {
  const { key, token } = await node.run<{ key: string; token: string }>(
    "token",
    "new",
    "child",
    "--role",
    "household",
  );
  await node.run("grant", `key:${key}`, "sys/mqtt.publish", "--prefix", "lamp");
  page = await (await visitor(browser, "phone")).newPage();
  await page.goto(`${node.address}/#token=${token}`);
  await goTo(page, VALVE);
  await page.getByText("Off (CLOSE). A change by hand stands for 1 hour.").waitFor();
  assert.equal(await page.getByRole("button", { name: /Switch|Hand back|Save/ }).count(), 0);
  await goTo(page, "#/");
  await page.getByRole("button", { name: "Valve" }).click();
  await page.getByRole("link", { name: "Details of Valve" }).waitFor();
  assert.equal(await page.getByRole("button", { name: /^Switch/ }).count(), 0);
  await goTo(page, "#/devices/lamp/state");
  await press(page, "Switch on");
  await page.getByText("It is on, because child switched it on by hand.").waitFor();
});

test("no page asked anybody but its node, or broke its policy", () => {
  assert.deepEqual(complaints, []);
});
