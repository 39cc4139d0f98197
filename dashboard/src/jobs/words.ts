// States, progress and rates of jobs, as people read them.

import { count, number, plain } from "../words.ts";
import type { Counts, Progress, State, Wide } from "./types.ts";

/** Each state with the shape of its dot. */
export const DOTS: Record<State, string> = {
  queued: "catching-up",
  delayed: "catching-up",
  blocked: "catching-up",
  running: "",
  done: "ended",
  dead: "unfit",
  cancelled: "ended",
};

export function waiting({ queued, delayed, blocked }: Counts): number {
  return queued + delayed + blocked;
}

export function progressOf({ done, total, note }: Progress): string {
  const steps = number(Number(done)) + (total > 0 ? ` of ${number(Number(total))}` : "");
  return [done > 0 || total > 0 ? steps : "", plain(note)].filter(Boolean).join(": ");
}

/** Two digits only, so the text stays the same while the rate wavers. */
export function rateOf(perSecond: number): string {
  const [value, unit] = perSecond < 1 ? [perSecond * 60, "minute"] : [perSecond, "second"];
  return `${number(Number(value.toPrecision(2)))} a ${unit}`;
}

export function span(seconds: number): string {
  if (seconds < 1) return `${Math.round(seconds * 1_000)} ms`;
  if (seconds < 90) return `${Math.round(seconds)} s`;
  if (seconds < 90 * 60) return `${Math.round(seconds / 60)} min`;
  if (seconds < 48 * 3_600) return `${Math.round(seconds / 3_600)} h`;
  return count(Math.round(seconds / 86_400), "day");
}

const dateAndClock = new Intl.DateTimeFormat(undefined, {
  dateStyle: "medium",
  timeStyle: "short",
});

/** A planned time on this person's clock. A request may name a time that no `Date` holds. */
export function due(us: Wide): string {
  const date = new Date(Number(us) / 1_000);
  return Number.isNaN(date.getTime()) ? "never" : dateAndClock.format(date);
}
