// Compares local times with those of Node.js, which has its own zone data and formats.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatInZone, METHODS } from "../src/time/format.js";
import { localTime } from "../src/time/index.js";
import table from "../src/time/table.js";

const NIGHT = new Date("2026-07-01T22:30:00Z");
const DAY_MS = 86_400_000;

test("fields are those of the zone, whatever the case of its name", () => {
  assert.deepEqual(localTime(NIGHT, "europe/berlin"), {
    year: 2026,
    month: 7,
    day: 2,
    weekday: 4,
    hour: 0,
    minute: 30,
    second: 0,
    offsetSeconds: 7200,
  });
});

test("clocks change at the exact millisecond", () => {
  for (const { zone, at, hours } of [
    { zone: "Europe/Berlin", at: "1980-04-06T01:00Z", hours: [1, 3] },
    { zone: "Europe/Berlin", at: "2026-03-29T01:00Z", hours: [1, 3] },
    { zone: "Europe/Berlin", at: "2026-10-25T01:00Z", hours: [2, 2] },
    { zone: "Australia/Sydney", at: "2026-10-03T16:00Z", hours: [1, 3] },
    { zone: "America/Nuuk", at: "2026-03-29T01:00Z", hours: [22, 0] },
  ]) {
    const seen = [-1, 0].map((ms) => localTime(Date.parse(at) + ms, zone).hour);
    assert.deepEqual(seen, hours, `${zone} at ${at}`);
  }
});

test("unusual zones match Node.js from 1970 to 2050", () => {
  for (const timeZone of [
    "Africa/Monrovia",
    "America/St_Johns",
    "Asia/Jerusalem",
    "Asia/Kathmandu",
    "Australia/Lord_Howe",
    "Europe/Dublin",
    "Pacific/Apia",
    "US/Eastern",
  ]) {
    const node = new Intl.DateTimeFormat("sv-SE", {
      timeZone,
      dateStyle: "short",
      timeStyle: "medium",
    });
    for (let ms = 0; ms < Date.UTC(2050); ms += 20.3 * DAY_MS) {
      const ours = formatInZone(new Date(ms), "toLocaleString", "sv-SE", { timeZone });
      assert.equal(ours, node.format(ms), timeZone);
    }
  }
});

test("the table uses only the rule syntax that is implemented", () => {
  const time = "-?\\d+(:\\d+)?";
  const name = "(<[^>]+>|[A-Za-z]+)";
  const rule = new RegExp(`^${name}${time}(${name}(${time})?(,M[\\d.]+(/${time})?){2})?\\|`);
  for (const data of Object.values(table)) assert.match(data, rule);
});

test("formats match Node.js", () => {
  for (const locale of ["en-US", "en-GB", "de-DE", ["sv-SE"]]) {
    for (const timeZone of ["Europe/Berlin", "Asia/Tokyo", "Pacific/Honolulu", "UTC"]) {
      for (const method of Object.keys(METHODS)) {
        // Some versions put a narrow space before AM.
        const expected = NIGHT[method](locale, { timeZone }).replace("\u202f", " ");
        assert.equal(formatInZone(NIGHT, method, locale, { timeZone }), expected);
      }
    }
  }
});

test("errors name what is unsupported", () => {
  const format = (locale, options) => () => formatInZone(NIGHT, "toLocaleString", locale, options);
  assert.throws(format("en-GB", { timeZone: "Europe/Bonn" }), /timeZone "Europe\/Bonn"/);
  assert.throws(format("th-TH", { timeZone: "UTC" }), /locale "th-TH"/);
  assert.throws(format("en-GB", { timeZone: "UTC", weekday: "long" }), /option `weekday`/);
  assert.throws(() => localTime(-1, "Europe/Berlin"), /before 1970/);
  assert.throws(() => localTime("noon", "UTC"), /noon is not a time/);
});
