// The rows of a grid of photos by day, in pixels from its top.

const HEADING_PIXELS = 48;
const TILE_PIXELS_MAX = 176;
const COLUMNS_MIN = 3;

export interface Row {
  top: number;
  /** The photos from `first` up to `end`, without that one. */
  first: number;
  end: number;
  /** If the heading of a day stands above the photos: the `end` of that day's last row. */
  dayEnd: number | null;
}

export interface Layout {
  rows: Row[];
  /** The side of a tile, with its gap. */
  side: number;
  height: number;
}

/** `photos` come the newest first. */
export function layOut(photos: { ms: number }[], width: number): Layout {
  const columns = Math.max(COLUMNS_MIN, Math.ceil(width / TILE_PIXELS_MAX));
  const side = Math.floor(width / columns);
  const rows: Row[] = [];
  let [height, midnight] = [0, Number.POSITIVE_INFINITY];
  let headed: Row | undefined;
  for (const [at, { ms }] of photos.entries()) {
    const [row, beginsDay] = [rows.at(-1), ms < midnight];
    if (headed && !beginsDay) headed.dayEnd = at + 1;
    if (row && !beginsDay && at - row.first < columns) {
      row.end += 1;
      continue;
    }
    if (beginsDay) midnight = new Date(ms).setHours(0, 0, 0, 0);
    rows.push({ top: height, first: at, end: at + 1, dayEnd: beginsDay ? at + 1 : null });
    if (beginsDay) headed = rows.at(-1);
    height += side + (beginsDay ? HEADING_PIXELS : 0);
  }
  return { rows, side, height };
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
