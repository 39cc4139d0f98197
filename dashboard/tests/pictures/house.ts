// The picture of the README: the first page of a home with three machines. The readings are made up. They and
// everything else were put there through the node's own operations.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { landscapes } from "../made-up/landscapes.ts";
import type { Machine } from "../support/node.ts";
import type { Scene } from "./scene.ts";

const STEP_MS = 5 * 60_000;
const STEPS_A_DAY = 288;

interface Sensor {
  series: string;
  unit: string;
  /** The value at a part of the past day, which runs from 0 to 1. */
  at(part: number): number;
}

const DAMP: Sensor = { series: "cellar/dht22/humidity", unit: "%", at: wave(63, 6, 2.2) };
const SENSORS: Sensor[] = [
  { series: "kitchen/bme680/temperature", unit: "°C", at: wave(21.2, 1.4, 1) },
  { series: "garden/aht20/temperature", unit: "°C", at: wave(11.5, 5, 0.8) },
  DAMP,
  { series: "garden/bmp280/pressure", unit: "hPa", at: wave(1012, 4, 0.45) },
];

export async function drawHouse(scene: Scene): Promise<void> {
  const home = scene.machine("kitchen-pi");
  await home.up();
  for (const sensor of SENSORS) await measure(home, sensor);
  await home.put("/page/sensors", JSON.stringify(SENSORS.map(({ series }) => series)));
  for (const name of ["desktop", "attic"]) await scene.machine(name).join(home);
  await furnish(home);

  const page = await scene.desktop(home, 1366, 768);
  await page.getByText("3 machines agree").waitFor({ timeout: 60_000 });
  await page.getByText("/cellar/dehumidifier").first().waitFor();
  await usePhone(home, await landscapes(scene.browser));
  await page.reload();
  await page.getByText("/notes/shopping").waitFor();
  await page.getByText("All files are intact").waitFor();
  await page
    .locator(".sensor svg")
    .nth(SENSORS.length - 1)
    .waitFor();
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

/** Programs, a backup, and an automation that comes on at once. */
async function furnish(home: Machine): Promise<void> {
  await Promise.all(["counter", "thermostat"].map((guest) => home.deploy(guest)));
  await home.run("actor", "spawn", "home/living", "thermostat");
  await home.printed("key", "recovery", "--out", join(home.data, "../words.txt"));
  await home.printed("backup", join(home.data, "../usb/"));
  const rule = ["--series", DAMP.series, "--above", "65", "--release", "55"];
  const on = 'op kv.put {"key": "/cellar/dehumidifier", "value": "on"}';
  await home.run("automation", "set", "dry", ...rule, "--on", on);
}

/** The latest changes, which the picture lists. */
async function usePhone(home: Machine, photos: Buffer[]): Promise<void> {
  const phone = await home.run<{ token: string }>("token", "new", "phone", "--role", "household");
  const headers = { authorization: `Bearer ${phone.token}` };
  for (const [at, photo] of photos.entries()) {
    const url = `${home.address}/v1/capsules/photos/hike-${at + 1}.jpg`;
    const response = await fetch(url, { method: "PUT", headers, body: new Uint8Array(photo) });
    if (!response.ok) throw new Error(`${url}: ${await response.text()}`);
  }
  const note = { key: "/notes/shopping", value: "flour, light bulbs" };
  await home.call("action:kv.put.v1", note, phone.token);
}
