// The history of a series, as a chart shows it.

import { type Answered, usePolled } from "./answer.ts";
import { call } from "./api.ts";
import { nodeNow } from "./readings.ts";
import type { SeriesHistory } from "./types.ts";

const MINUTE_S = 60;
const HOUR_S = 60 * MINUTE_S;
const DAY_S = 24 * HOUR_S;

export interface Span {
  name: string;
  seconds: number;
  /** The interval between values: a round number, so that the table is easy to read. */
  step: number;
}

export const DAY: Span = { name: "Day", seconds: DAY_S, step: 5 * MINUTE_S };
const YEAR: Span = { name: "Year", seconds: 365 * DAY_S, step: DAY_S };
export const SPANS: Span[] = [
  { name: "Hour", seconds: HOUR_S, step: 10 },
  DAY,
  { name: "Week", seconds: 7 * DAY_S, step: HOUR_S / 2 },
  { name: "Month", seconds: 30 * DAY_S, step: 2 * HOUR_S },
  YEAR,
];

/** The newest value of a long time changes slowly. */
const POLL_EVERY_MAX_MS = 60_000;

export interface Past extends SeriesHistory {
  /** The requested range, in seconds. */
  span: [from: number, to: number];
}

/** The last hour, day, ... of a series; new values follow as they come. */
export function useHistory(series: string, span: Span): Answered<Past> {
  const everyMs = Math.min((span.step * 1_000) / 2, POLL_EVERY_MAX_MS);
  return usePolled(`${span.name} of ${series}`, () => pastOf(series, span), {
    everyMs,
    ages: true,
  });
}

export async function pastOf(series: string, { seconds, step }: Span): Promise<Past> {
  // The node makes steps of this length from one point more, which may be cut at both ends. They begin
  // at whole multiples: values of before stay what they were, and the line does not tremble.
  const to = (Math.floor(nodeNow() / 1_000 / step) + 1) * step;
  const from = to - seconds;
  const history = await call("query:readings.history.v1", {
    series,
    from_us: from * 1e6,
    to_us: to * 1e6,
    points: seconds / step + 1,
  });
  return { ...history, span: [from, to] };
}

/** No chart shows these spans. They are used to find out when values arrived. */
const MINUTES: Span = { name: "Minutes", seconds: DAY_S, step: MINUTE_S };
/** As many days as a node puts into one answer. */
const EVER: Span = { name: "Ever", seconds: 4_999 * DAY_S, step: DAY_S };

export interface Moment {
  ms: number;
  /** How exact that is. */
  apartMs: number;
}

/** When a series gave its last number; null if it never gave one. */
export async function lastNumber(series: string): Promise<Moment | null> {
  for (const span of [MINUTES, EVER]) {
    const { times_us: times, mean } = await pastOf(series, span);
    const time = times[mean.findLastIndex((value) => value !== null)];
    if (time !== undefined) return { ms: time / 1_000, apartMs: span.step * 1_000 };
  }
  return null;
}

/** The shortest span that holds all that a series ever gave. */
export async function spanOfAll(series: string): Promise<Span> {
  const ageFrom = async (span: Span) => {
    const { times_us: times } = await pastOf(series, span);
    return times[0] === undefined ? 0 : (nodeNow() - times[0] / 1_000) / 1_000;
  };
  // Where a series is old, its beginning is known to the hour.
  const age = await ageFrom(EVER);
  const seconds = age > DAY_S ? age : await ageFrom(DAY);
  return SPANS.find((span) => seconds <= span.seconds) ?? YEAR;
}
