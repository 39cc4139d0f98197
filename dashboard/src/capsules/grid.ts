// The rows of a grid of photos by day, in pixels from its top.

import type { Day, Span } from "./timeline.ts";

const HEADING_PIXELS = 48;
const DAY_GAP_PIXELS = 8;
const TILE_PIXELS_MAX = 176;
const COLUMNS_MIN = 3;
/** To fill its row, a tile may grow to the shape of a print. */
const STRETCH_MAX = 1.5;

export interface Row extends Span {
  top: number;
  /** The days that begin in this row. Empty if it continues a long day. */
  days: Day[];
  /** With its gap. */
  tileWidth: number;
}

export interface Layout {
  rows: Row[];
  /** With its gap. */
  tileHeight: number;
  height: number;
}

export function layOut(days: Day[], width: number): Layout {
  const columns = Math.max(COLUMNS_MIN, Math.ceil(width / TILE_PIXELS_MAX));
  const tileHeight = Math.floor(width / columns);
  const rows: Row[] = [];
  let height = 0;
  for (const day of days) {
    const last = rows.at(-1);
    if (last && last.days.length > 0 && day.end - last.first <= columns) {
      last.days.push(day);
      last.end = day.end;
      continue;
    }
    for (let first = day.first; first < day.end; first += columns) {
      const beginsDay = first === day.first;
      const end = Math.min(day.end, first + columns);
      rows.push({
        top: height,
        first,
        end,
        days: beginsDay ? [day] : [],
        tileWidth: width / columns,
      });
      height += tileHeight + (beginsDay ? HEADING_PIXELS : 0);
    }
  }
  for (const row of rows.filter((it) => it.days.length > 0)) {
    const room = width - DAY_GAP_PIXELS * (row.days.length - 1);
    row.tileWidth = Math.min(STRETCH_MAX * tileHeight, room / (row.end - row.first));
  }
  return { rows, tileHeight, height };
}

/** The index of the last row whose `field` is at most `value`; 0 if there is none. */
export function rowAt(rows: Row[], field: "top" | "first", value: number): number {
  let [low, high] = [0, rows.length];
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if ((rows[middle]?.[field] ?? 0) <= value) low = middle;
    else high = middle;
  }
  return low;
}
