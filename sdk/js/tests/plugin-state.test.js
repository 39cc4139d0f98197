import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeBoard } from "althing/plugin/testing";
import { SAVED_BYTES_MAX, restore, save } from "../src/plugin/state.js";

test("a new version gets the saved keys, and keeps its own", () => {
  const state = { count: 0, highest: null };
  restore(state, save({ count: 2n ** 60n, places: ["Kühlraum", 1.5] }));
  assert.deepEqual(state, { count: 2n ** 60n, highest: null, places: ["Kühlraum", 1.5] });
});

test("a text that is no object leaves the state as it is", () => {
  const board = new FakeBoard();
  const state = { count: 0 };
  for (const saved of ["", '{"count": 1', "[1]", "null", '"text"']) board.run(() => restore(state, saved));
  assert.deepEqual(state, { count: 0 });
  assert.equal(board.lines.length, 4, "empty text is no mistake");
  assert.match(board.lines[0].text, /`state` starts anew/);
});

test("a state that would come back changed is refused", () => {
  assert.throws(() => save({ lowest: Infinity }), /`state`: JSON has no Infinity/);
  assert.throws(() => save({ seen: new Map() }), /`state`: JSON has no Map/);
  for (const state of [7, null, [], new Map()]) assert.throws(() => save(state), /plain object/);
});

test("the limit counts bytes", () => {
  const text = "ä".repeat((SAVED_BYTES_MAX - '{"a":""}'.length) / 2);
  assert.doesNotThrow(() => save({ a: text }));
  assert.throws(() => save({ a: `${text}.` }), /has 65537 bytes/);
});
