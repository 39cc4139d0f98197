// The home page and the Machines screen of a house with three machines. The photos, readings and devices are made
// up, and were put there through the node's own operations.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Output } from "../../src/operations.ts";
import { build } from "../home-network/shop.ts";
import { landscapes } from "../made-up/landscapes.ts";
import { LOGIN, type Mosquitto } from "../support/mosquitto.ts";
import type { Machine } from "../support/node.ts";
import { until } from "../support/until.ts";
import { LONG, type Scene } from "./scene.ts";

const STEP_MS = 5 * 60_000;
const STEPS_A_DAY = 288;

interface Sensor {
  series: string;
  unit: string;
  /** The value at a part of the past day, which runs from 0 to 1. */
  at(part: number): number;
}

const SENSORS: Sensor[] = [
  { series: "kitchen-pi/climate/temperature", unit: "°C", at: wave(21.2, 1.4, 1) },
  { series: "kitchen-pi/climate/humidity", unit: "%", at: wave(47, 5, 2.2) },
  { series: "attic/weather/temperature", unit: "°C", at: wave(16.5, 5, 0.8) },
  { series: "attic/weather/pressure", unit: "hPa", at: wave(1012, 4, 0.45) },
  { series: "desktop/air/temperature", unit: "°C", at: wave(21.8, 1, 1.2) },
  { series: "desktop/air/humidity", unit: "%", at: wave(44, 4, 1.6) },
];

/** Each room has one device with sensors, one switch that is on, and one that is off. */
const ROOMS = [
  { room: "Garden", sensor: "attic/weather", title: "Terrace", on: "fountain", off: "sprinkler" },
  { room: "Kitchen", sensor: "kitchen-pi/climate", title: "Window", on: "lights", off: "coffee" },
  {
    room: "Living room",
    sensor: "desktop/air",
    title: "Bookshelf",
    on: "floor-lamp",
    off: "heater",
  },
];

/** The tutorial's manifest also names a sensor and a webhook, which this house lacks. */
const APP_MANIFEST = `name = "shopping"
version = "0.1.0"
description = "What we need to buy"

[http]
title = "Shopping list"
visitors = ["role:household"]
`;

export async function drawHouse(scene: Scene): Promise<void> {
  const home = scene.machine("kitchen-pi");
  await home.up();
  await installApp(home);
  for (const name of ["desktop", "attic"]) await scene.machine(name).join(home);
  await addPhotos(home, await landscapes(scene.browser));
  await furnishRooms(home, await scene.broker());
  await home.printed("key", "recovery", "--out", join(home.data, "../words.txt"));
  await home.printed("backup", scene.otherDisk());

  const machines = await scene.desktop(home, 1366, 776, "#/machines");
  await machines.getByText("One of them may fail").waitFor(LONG);
  await machines.getByText("has its share").nth(2).waitFor(LONG);
  await machines.getByText("All files are intact").waitFor(LONG);
  await scene.save(machines, "machines.png");

  const page = await scene.desktop(home, 1366, 840);
  await page
    .locator(".emblem.on")
    .nth(ROOMS.length - 1)
    .waitFor();
  await page
    .locator(".last-day path")
    .nth(SENSORS.length - 1)
    .waitFor();
  await page.getByRole("list", { name: "Apps" }).waitFor();
  await page.locator(".home img").nth(5).waitFor(LONG);
  await page.getByRole("heading", { name: "All is well." }).waitFor();
  await scene.save(page, "house.png");
}

function wave(mean: number, swing: number, turns: number): (part: number) => number {
  const sine = (count: number, part: number) => Math.sin(2 * Math.PI * count * part);
  return (part) => Number((mean + swing * (sine(turns, part) + sine(7, part) / 9)).toFixed(1));
}

/** Gives a sensor a day of history, and a fresh reading. */
async function measure(home: Machine, { series, unit, at }: Sensor): Promise<void> {
  const [node, plugin, name] = series.split("/");
  const now = Date.now();
  const rows = Array.from({ length: STEPS_A_DAY }, (_, step) => {
    const time = new Date(now - (STEPS_A_DAY - step) * STEP_MS);
    return `${time.toISOString()},${at(step / STEPS_A_DAY)}`;
  });
  const file = join(home.data, "../history.csv");
  writeFileSync(file, [`time,${name} (${unit})`, ...rows].join("\n"));
  await home.printed("readings", "import", file, "--as", `${node}/${plugin}`);
  const times = { time_us: now * 1_000, interval_us: STEP_MS * 1_000 };
  const reading = { value: at(1), unit, quality: "good", ...times };
  await home.put(`/readings/${series}`, JSON.stringify(reading));
}

async function furnishRooms(home: Machine, broker: Mosquitto): Promise<void> {
  const address = `mqtt://127.0.0.1:${broker.port}`;
  const credential = { name: "broker", secret: LOGIN.password, receivers: [address] };
  await home.call("action:credentials.store.v1", credential);
  await home.call("action:mqtt.set.v1", { address, user: LOGIN.user, credential: "broker" });
  for (const { room, sensor, title, on, off } of ROOMS) {
    await home.call("action:title.set.v1", { kind: "series", id: sensor, title });
    await recordSwitch(home, broker, on, "ON");
    await recordSwitch(home, broker, off, "OFF");
    for (const id of [sensor, `mqtt-in/${on}`, `mqtt-in/${off}`]) {
      await home.call("action:title.set_room.v1", { id, room });
    }
  }
  for (const sensor of SENSORS) await measure(home, sensor);
  await home.put("/page/sensors", JSON.stringify(SENSORS.map(({ series }) => series)));
}

/** Repeats the report until the node has subscribed, because a retained one would be marked "Age unknown". */
async function recordSwitch(
  home: Machine,
  broker: Mosquitto,
  topic: string,
  state: string,
): Promise<void> {
  const name = `${topic}/state`;
  const command = { topic: `${topic}/set`, on: "ON", off: "OFF" };
  await home.call("action:mqtt.add.v1", { name, topic, kind: "state", command });
  await until(`a report of ${name}`, async () => {
    await broker.publish(topic, state);
    const device = (await home.call("query:switch.show.v1", {
      name,
    })) as Output<"query:switch.show.v1">;
    return device.reported !== "unknown";
  });
}

/** The tutorial's shopping list. */
async function installApp(home: Machine): Promise<void> {
  const component = await build(join(home.data, "../shopping"));
  const manifest = join(home.data, "../shopping.toml");
  writeFileSync(manifest, APP_MANIFEST);
  await home.run("token", "new", "phone", "--role", "household");
  await home.run(
    "extension",
    "install",
    component,
    "--manifest",
    manifest,
    "--grant",
    "all",
    "--yes",
  );
}

async function addPhotos(home: Machine, photos: Buffer[]): Promise<void> {
  for (const [at, photo] of photos.entries()) {
    const body = new Uint8Array(photo);
    await home.fetch(`/v1/capsules/photos/hike-${at + 1}.jpg`, { method: "PUT", body });
  }
}
