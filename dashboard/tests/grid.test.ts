import assert from "node:assert/strict";
import { test } from "node:test";
import { layOut } from "../src/capsules/grid.ts";

test("short days share a row and fill it, and no day follows the rest of a long one", () => {
  const ends = [1, 3, 4, 11, 12];
  const days = ends.map((end, at) => ({
    date: `2024-05-0${9 - at}`,
    first: ends[at - 1] ?? 0,
    end,
  }));
  const { rows } = layOut(days, 800);
  assert.deepEqual(
    rows.map((row) => ({ days: row.days.length, end: row.end, tileWidth: row.tileWidth })),
    [
      { days: 3, end: 4, tileWidth: 196 },
      { days: 1, end: 9, tileWidth: 160 },
      { days: 0, end: 11, tileWidth: 160 },
      { days: 1, end: 12, tileWidth: 240 },
    ],
  );
});
