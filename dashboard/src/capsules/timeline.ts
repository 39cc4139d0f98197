// One version of a timeline: the number of tiles on each day, and the tiles that are loaded so far.

import type { Output, Schemas } from "../operations.ts";
import { type Photo, photoOf } from "./photo.ts";

export type Page = Output<"query:media.timeline.v1">;

/** The positions from `first` up to `end`, without that one. The newest tile has position 0. */
export interface Span {
  first: number;
  end: number;
}

export interface Day extends Span {
  /** Like `2022-08-14`. */
  date: string;
}

export interface Timeline {
  version: string;
  summary: Schemas["TimelineSummary"];
  /** The newest first. */
  days: Day[];
  total: number;
  /** By position. */
  photos: ReadonlyMap<number, Photo>;
  /** The number of guessed dates on each day that has loaded tiles. */
  guessed: Page["guessed"];
}

/** Adds `page` to `known`. A page of another version replaces it, because all positions may have moved. */
export function withPage(known: Timeline | null, page: Page): Timeline {
  const timeline = known?.version === page.version ? known : emptyTimeline(page);
  if (page.tiles.length === 0) return timeline;
  const photos = new Map(timeline.photos);
  for (const tile of page.tiles) photos.set(tile.position, photoOf(tile));
  return { ...timeline, photos, guessed: { ...timeline.guessed, ...page.guessed } };
}

function emptyTimeline({ version, summary }: Page): Timeline {
  if (!summary) throw new Error("The node sent a timeline without its days. Reload the page.");
  const days: Day[] = [];
  let total = 0;
  for (const date of Object.keys(summary.days).sort().reverse()) {
    const first = total;
    total += summary.days[date] ?? 0;
    days.push({ date, first, end: total });
  }
  return { version, summary, days, total, photos: new Map(), guessed: {} };
}

/** Tells the node on which day a time in UTC falls for this person. */
export function localClock() {
  return {
    time_zone: Intl.DateTimeFormat().resolvedOptions().timeZone,
    utc_offset_minutes: 0 - new Date().getTimezoneOffset(),
  };
}

export function noonOf({ date }: Day): Date {
  return new Date(`${date}T12:00`);
}

export function positionsIn({ first, end }: Span): number[] {
  return Array.from({ length: end - first }, (_, at) => first + at);
}

/** The first position in `span` whose tile exists and is not loaded. */
export function firstMissing({ photos, total }: Timeline, span: Span): number | undefined {
  return positionsIn(span).find((at) => at >= 0 && at < total && !photos.has(at));
}

/** Null if the tile is not loaded. */
export function positionOf({ photos }: Timeline, path: string | null): number | null {
  for (const [position, photo] of photos) if (photo.path === path) return position;
  return null;
}
