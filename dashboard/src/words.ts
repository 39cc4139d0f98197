// Numbers, times and names as people read them.

import { escaped, UNSEEN } from "./json.ts";

const numbers = new Intl.NumberFormat();
const clock = new Intl.DateTimeFormat(undefined, { hour: "numeric", minute: "2-digit" });
const clockWithSeconds = new Intl.DateTimeFormat(undefined, { timeStyle: "medium" });
const dayAndClock = new Intl.DateTimeFormat(undefined, {
  weekday: "short",
  hour: "numeric",
  minute: "2-digit",
});
const date = new Intl.DateTimeFormat(undefined, { dateStyle: "medium" });
const day = new Intl.DateTimeFormat(undefined, { day: "numeric", month: "short" });
const dateAndClock = new Intl.DateTimeFormat(undefined, {
  day: "numeric",
  month: "short",
  hour: "numeric",
  minute: "2-digit",
});
const month = new Intl.DateTimeFormat(undefined, { month: "short", year: "numeric" });
const exact = new Intl.DateTimeFormat(undefined, { dateStyle: "full", timeStyle: "long" });

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

export function number(value: number): string {
  return numbers.format(value);
}

/** `1 machine`, `2 machines`. */
export function count(value: number, one: string, many = `${one}s`): string {
  return `${number(value)} ${value === 1 ? one : many}`;
}

/** `5 minutes`, `90 seconds`. */
export function spanWords(seconds: number): string {
  if (seconds === 0) return "no time";
  if (seconds > 86_400 && seconds % 86_400 === 0) return count(seconds / 86_400, "day");
  if (seconds % 3_600 === 0) return count(seconds / 3_600, "hour");
  return seconds % 60 === 0 ? count(seconds / 60, "minute") : count(seconds, "second");
}

/** `12 bytes`, `1.5 KiB`, `340 MiB`. */
export function size(bytes: number): string {
  const units = ["KiB", "MiB", "GiB", "TiB"];
  // A file system may report more free bytes than a double holds, and those come as a bigint.
  const at = units.findLastIndex((_, at) => bytes >= 1024 ** (at + 1));
  if (at < 0) return count(bytes, "byte");
  const value = Number(bytes) / 1024 ** (at + 1);
  return `${number(Number(value.toFixed(value < 100 ? 1 : 0)))} ${units[at]}`;
}

/** The clock for today, the weekday for the last days, else the date. */
export function time(ms: number, now = Date.now()): string {
  if (new Date(ms).toDateString() === new Date(now).toDateString()) return clock.format(ms);
  return now - ms < 6 * DAY_MS && ms <= now ? dayAndClock.format(ms) : date.format(ms);
}

/** A time to come, always with its clock: `at 17:45`, or `on 31 Jan, 17:45`. */
export function deadline(ms: number, now = Date.now()): string {
  const isToday = new Date(ms).toDateString() === new Date(now).toDateString();
  return isToday ? `at ${clock.format(ms)}` : `on ${dateAndClock.format(ms)}`;
}

/** The time of a value in a chart whose values are `apartMs` apart. */
export function moment(ms: number, apartMs: number, now = Date.now()): string {
  // Such a day starts at midnight UTC. Show the local day that contains its midpoint.
  if (apartMs >= DAY_MS) return date.format(ms - (ms % apartMs) + apartMs / 2);
  if (apartMs < MINUTE_MS) return clockWithSeconds.format(ms);
  return now - ms < 6 * DAY_MS ? time(ms, now) : dateAndClock.format(ms);
}

/** The label of a tick on a chart's axis, where ticks are `apartMs` apart. */
export function mark(ms: number, apartMs: number): string {
  if (apartMs >= 28 * DAY_MS) return month.format(ms);
  const isMidnight = new Date(ms).getHours() === 0 && new Date(ms).getMinutes() === 0;
  return apartMs >= DAY_MS || isMidnight ? day.format(ms) : clock.format(ms);
}

/** `2026-01-31T17:45:01`, on this person's clock. */
export function localTime(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 19);
}

export function exactTime(ms: number): string {
  return exact.format(ms);
}

export function ago(ms: number, now = Date.now()): string {
  const age = now - ms;
  if (age < 10_000) return "a moment ago";
  if (age < MINUTE_MS) return `${Math.floor(age / 1_000)} s ago`;
  if (age < HOUR_MS) return `${Math.floor(age / MINUTE_MS)} min ago`;
  if (age < DAY_MS) return `${Math.floor(age / HOUR_MS)} h ago`;
  return `${count(Math.floor(age / DAY_MS), "day")} ago`;
}

/** A time of day that the node wrote in UTC, as this person's clock shows it. */
export function onThisClock(text: string, sinceUs: number | null | undefined): string {
  if (sinceUs == null) return text;
  const since = new Date(sinceUs / 1_000);
  const [day = "", clockUtc = ""] = since.toISOString().split("T");
  // The date is there when that was another day.
  const written = new RegExp(`(${day} )?${clockUtc.slice(0, 5)} UTC`);
  return text.replace(written, () => time(since.getTime()));
}

export function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** A text from elsewhere, with what a screen would not show, or would obey, written out. */
export function plain(text: string): string {
  return text.replace(UNSEEN, escaped);
}

/** The blocks of the scripts that run from right to left. */
const RIGHT_TO_LEFT =
  /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;

/**
 * A name from elsewhere that cannot reorder the words and numbers around it. Unlike an element, these marks also work
 * in an option, a label and the title of the tab.
 */
export function isolated(name: string): string {
  return RIGHT_TO_LEFT.test(name) ? `\u2068${plain(name)}\u2069` : plain(name);
}
