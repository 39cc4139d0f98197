import assert from "node:assert/strict";
import { test } from "node:test";
import { isRush, perSecond, withMark } from "../src/jobs/pace.ts";
import { due, rateOf } from "../src/jobs/words.ts";

/** The rate after these counts, which lie ten seconds apart. */
function rateAfter(...counts: number[]): number | null {
  return perSecond(counts.map((count, at) => ({ count, atMs: at * 10_000 })).reduce(withMark, []));
}

test("a rate comes from recent growth only", () => {
  assert.equal(rateAfter(500), null);
  assert.equal(rateAfter(500, 600, 900), 20);
  assert.equal(rateAfter(0, 900, 900, 900, 900), null);
  assert.equal(rateAfter(900, 100, 150), 5);
  assert.deepEqual([987, 0.2].map(rateOf), ["990 a second", "12 a minute"]);
});

test("many new rows are a rush, and a few are none", () => {
  const from = (first: number) => Array.from({ length: 15 }, (_, at) => ({ id: first + at }));
  assert.deepEqual(
    [3, 2_000].map((first) => isRush(from(0), from(first))),
    [false, true],
  );
});

test("a time beyond all dates breaks no page", () => {
  assert.equal(due(2n ** 64n - 1n), "never");
});
