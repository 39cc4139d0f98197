import assert from "node:assert/strict";
import { test } from "node:test";
import type { Json } from "../src/json.ts";
import { type Row, rowOf } from "../src/log.ts";
import { perMinute } from "../src/rate.ts";
import { parse, to } from "../src/route.ts";
import { tokenIn } from "../src/session.ts";
import { ago, count, onThisClock, plain, time } from "../src/words.ts";

const MINUTE_MS = 60_000;

test("an age is told roughly", () => {
  const now = Date.now();
  const told = [0, 20_000, 45 * MINUTE_MS, 5 * 60 * MINUTE_MS, 72 * 60 * MINUTE_MS];
  const words = ["a moment ago", "20 s ago", "45 min ago", "5 h ago", "3 days ago"];
  assert.deepEqual(
    told.map((age) => ago(now - age, now)),
    words,
  );
  assert.equal(count(1, "machine"), "1 machine");
});

test("a time that the node wrote in UTC is shown on this clock", () => {
  const since = Date.UTC(2026, 4, 3, 16, 58);
  const shown = onThisClock("Silent since 16:58 UTC.", since * 1_000);
  assert.equal(shown, `Silent since ${time(since)}.`);
  const withDay = onThisClock("Silent since 2026-05-03 16:58 UTC.", since * 1_000);
  assert.equal(withDay, `Silent since ${time(since)}.`);
  assert.equal(onThisClock("Since 12:00 UTC.", since * 1_000), "Since 12:00 UTC.");
});

test("text from elsewhere cannot turn a line around", () => {
  assert.equal(plain("<b>a\u202eb\u001b[2J"), "<b>a\\u202eb\\u001b[2J");
});

test("addresses lead to pages and back", () => {
  assert.deepEqual(parse(to.actor("home/living")), { page: "actor", actor: "home/living" });
  assert.deepEqual(parse(to.program("counter")), { page: "program", program: "counter" });
  const series = "kitchen/bme680/temperature";
  assert.deepEqual(parse(to.series(series)), { page: "series", series });
  assert.deepEqual(parse(to.plugin("oled")), { page: "plugin", plugin: "oled" });
  assert.deepEqual(parse(to.entry(12)), { page: "entry", index: 12 });
  assert.deepEqual([parse(""), parse("#/")], [{ page: "house" }, { page: "house" }]);
  for (const wrong of ["#/log/x", "#/nowhere", "#/actors", "#/%"]) {
    assert.equal(parse(wrong).page, "missing", wrong);
  }
});

test("the address of a file leads to its page", () => {
  assert.equal(to.capsule("/photos/a.jpg"), "#/files/photos/a.jpg");
  assert.deepEqual(parse("#/files/photos/a.jpg"), { page: "capsule", path: "/photos/a.jpg" });
});

test("what machines measure is housekeeping, and what a person writes beside it is not", () => {
  const isUpkeep = (...args: Json[]) =>
    rowOf({
      index: 1,
      term: 1,
      kind: "signed",
      summary: "put",
      instructions: args.map((args) => ({ program: "sys", method: "put", args })),
    }).isHousekeeping;
  const [reading, past] = [{ key: "/readings/kitchen/a/b" }, { key: "/readings-history/kitchen" }];
  assert.ok(isUpkeep(reading, past, { key: "/.althing/nodes/extensions/receipts" }));
  assert.ok(isUpkeep({ conditions: [], success: [{ put: reading }, { delete: past }] }));
  assert.ok(!isUpkeep(reading, { key: "/readings-of-mine" }));
  assert.ok(!isUpkeep({ success: [{ put: reading }, { put: { key: "/notes" } }] }));
});

test("a token is found in what a person pastes", () => {
  assert.equal(tokenIn(" althing_abc \n"), "althing_abc");
  assert.equal(tokenIn("http://127.0.0.1:3000/#token=althing_abc"), "althing_abc");
  assert.equal(tokenIn("#token=%"), "%");
});

test("minutes that nobody read are gaps, quiet ones are not", () => {
  const now = 100 * MINUTE_MS;
  const at = (minute: number, index: number): Row =>
    rowOf({
      index,
      term: 1,
      kind: "signed",
      summary: "put",
      timestamp_us: minute * MINUTE_MS * 1_000,
      instructions: [{ program: "sys", method: "put" }],
    });
  const rows = [at(100, 9), at(98, 8), at(98, 7), at(96, 6)];
  const counts = (isWhole: boolean, untilMs: number | null) =>
    perMinute(rows, now, { isWhole, untilMs }).counts.slice(-6);
  assert.deepEqual(counts(false, null), [null, null, 0, 2, 0, 1]);
  assert.deepEqual(counts(true, null), [0, 1, 0, 2, 0, 1]);
  assert.deepEqual(counts(true, 98 * MINUTE_MS), [0, 1, 0, null, null, null]);
});
