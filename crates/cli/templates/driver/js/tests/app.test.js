// The driver on a simulated board. These tests need no node of Althing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeBoard } from "althing/plugin/testing";
import { poll, state } from "../app.js";

const FRESH = structuredClone(state);

/** An empty board, for a driver with a fresh `state`. */
function begin() {
  Object.assign(state, structuredClone(FRESH));
  return new FakeBoard();
}

/**
 * The sensor, as the bus sees it.
 * @param {number} celsius
 * @returns {import("althing/plugin/testing").Device}
 */
function aht20(celsius, status = 0x18) {
  const raw = Math.round(((celsius + 50) / 200) * 2 ** 20);
  return {
    write: (data) => assert.deepEqual([...data], [0xac, 0x33, 0x00]),
    read: (count) => [status, 0, 0, raw >> 16, (raw >> 8) & 0xff, raw & 0xff].slice(0, count),
  };
}

test("the lowest temperature stays", () => {
  const board = begin();
  const polls = [4.5, -2.25, 3].map((celsius) => {
    board.devices.set(0x38, aht20(celsius));
    return Object.fromEntries(board.run(poll).map(({ name, value }) => [name, value]));
  });
  const { temperature, lowest, count } = polls[2];
  assert.deepEqual([temperature, lowest, count], [3, -2.25, 3]);
});

test("a missing sensor gives a reason and no number", () => {
  const [reading] = begin().run(poll);
  assert.deepEqual([reading.value, reading.reason], [null, "no device answers"]);
});

test("a busy sensor does not count", () => {
  const board = begin();
  board.devices.set(0x38, aht20(-50, 0x98));
  assert.equal(board.run(poll)[0].quality, "bad");
  assert.equal(state.count, 0);
});
