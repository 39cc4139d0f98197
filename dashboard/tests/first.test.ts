import assert from "node:assert/strict";
import { test } from "node:test";
import { firstChoice } from "../src/first.ts";
import type { Reading } from "../src/types.ts";

function readingOf(series: string): Reading {
  const [node = "", plugin = "", name = ""] = series.split("/");
  const measured = { value: 1, unit: "", quality: "good", time_us: 0, interval_us: 1 } as const;
  return { series, node, plugin, name, stale: false, simulated: false, ...measured };
}

function choose(...series: string[]): string[] {
  return firstChoice(series.map(readingOf));
}

test("the first page begins with one sensor for each kind of value", () => {
  const aht20 = ["a/aht20/humidity", "a/aht20/temperature"];
  const air = ["gas", "humidity", "iaq", "pressure", "temperature"].map(
    (name) => `a/bme680/${name}`,
  );
  const bmp280 = ["a/bmp280/pressure", "a/bmp280/temperature"];
  const machine = ["cpu-temperature", "load", "uptime"].map((name) => `a/pi-monitor/${name}`);
  assert.deepEqual(choose(...aht20, ...air, ...bmp280, ...machine), [
    "a/aht20/temperature",
    "a/aht20/humidity",
    "a/bmp280/pressure",
    "a/bme680/iaq",
    "a/pi-monitor/cpu-temperature",
  ]);
  assert.deepEqual(choose(...air).length, 4, "one sensor may have to stand for all");
});

test("values that nobody thought of come last, and six are enough", () => {
  const names = ["depth", "flow", "level", "ph", "power", "speed", "water-temperature"];
  const chosen = choose(...names.map((name) => `a/b/${name}`));
  assert.deepEqual(chosen, [
    "a/b/water-temperature",
    ...["depth", "flow", "level", "ph", "power"].map((name) => `a/b/${name}`),
  ]);
  assert.deepEqual(choose(), []);
});
