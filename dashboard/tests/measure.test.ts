import assert from "node:assert/strict";
import { test } from "node:test";
import { colourWord, lightOf } from "../src/colour.ts";
import { glance, leastNoticeable, nameWords, rangeOf, scaleOf } from "../src/measure.ts";
import { mark, moment } from "../src/words.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

test("a value has as many digits as a glance takes in", () => {
  const values = [21.43, -3.26, 1013.25, 0, 0.523, 0.00002, 4e12];
  const shown = ["21.4", "−3.3", "1,013", "0", "0.52", "2E-5", "4E12"];
  assert.deepEqual(values.map(glance), shown);
});

test("large values have larger units, and others keep theirs", () => {
  const told = (value: number, unit: string) => {
    const scale = scaleOf(unit, value);
    return `${glance(value / scale.size)} ${scale.unit}`;
  };
  assert.equal(told(12_946, "Ω"), "12.9 kΩ");
  assert.equal(told(277_000, "s"), "3.2 days");
  assert.equal(told(26 * 3_600, "s"), "26 h");
  assert.equal(told(100_653, "Pa"), "1,007 hPa");
  assert.equal(told(12_946, "lx"), "12,946 lx");
  assert.equal(told(12_946, "constructor"), "12,946 constructor");
});

test("an axis shows no smaller differences than a person can tell", () => {
  assert.deepEqual(rangeOf(50, 50, 10), [44, 56]);
  assert.deepEqual(rangeOf(18, 28, 10), [17, 29], "larger ones it shows as they are");
  assert.deepEqual(rangeOf(1, 2, 10), [0, 11], "zero is near");
  assert.deepEqual([leastNoticeable("°C", 500), leastNoticeable("lx", 500)], [0.5, 5]);
});

test("the name of a series becomes words", () => {
  assert.equal(nameWords("gas-resistance"), "Gas resistance");
  assert.equal(nameWords("cpu_temperature"), "CPU temperature");
  assert.equal(nameWords("toString"), "ToString");
  assert.equal(nameWords("-"), "-");
});

test("a colour has a word, and nothing else is a colour", () => {
  const colours = ["#ff0000", "#20a040", "#d08010", "#0040ff", "#cccccc", "#000102", "#ff0040"];
  const words = ["red", "green", "orange", "blue", "white", "off", "pink"];
  assert.deepEqual(colours.map(colourWord), words);
  for (const text of ["", "red", "#fff", "url(/x)", "#ff0000;color:red", "#ff0000\n"]) {
    assert.deepEqual([colourWord(text), lightOf(text)], [null, null], text);
  }
});

test("a dim LED is seen to shine", () => {
  assert.equal(lightOf("#201000"), "rgb(160 80 0)");
  assert.equal(lightOf("#ff0040"), "rgb(255 0 64)");
  assert.equal(lightOf("#000102"), null);
});

test("times of a chart are as exact as its values lie apart", () => {
  const now = new Date(2026, 4, 20, 15, 30).getTime();
  assert.equal(moment(Date.UTC(2026, 4, 10), DAY_MS, now), "May 10, 2026");
  assert.equal(moment(Date.UTC(2026, 4, 10, 23), DAY_MS, now), "May 10, 2026");
  assert.match(moment(now - 10 * DAY_MS, 2 * HOUR_MS, now), /^May 10, 3:30\sPM$/);
  assert.match(moment(now - 10 * 60_000, 60_000, now), /^3:20\sPM$/);
  assert.match(moment(now - 10 * 60_000, 10_000, now), /^3:20:00\sPM$/);
  assert.equal(mark(new Date(2026, 4, 20).getTime(), 3 * HOUR_MS), "May 20");
  assert.match(mark(new Date(2026, 4, 20, 3).getTime(), 3 * HOUR_MS), /^3:00\sAM$/);
  assert.equal(mark(new Date(2026, 4, 1).getTime(), 30 * DAY_MS), "May 2026");
});
