// Local time in a named zone. Unit tests and components use the same data.

import { offsetAt } from "./zone.js";

/** Returns the date and time in `timeZone` at `instant`, a `Date` or Unix milliseconds. */
export function localTime(instant, timeZone) {
  const ms = instant instanceof Date ? instant.getTime() : instant;
  if (typeof ms !== "number" || Number.isNaN(new Date(ms).getTime())) {
    throw new RangeError(`localTime: ${instant} is not a time; pass a Date or Unix milliseconds`);
  }
  const offsetSeconds = offsetAt(timeZone, ms / 1000);
  const shifted = new Date(ms + offsetSeconds * 1000);
  return {
    year: shifted.getUTCFullYear(),
    month: shifted.getUTCMonth() + 1,
    day: shifted.getUTCDate(),
    weekday: shifted.getUTCDay() || 7,
    hour: shifted.getUTCHours(),
    minute: shifted.getUTCMinutes(),
    second: shifted.getUTCSeconds(),
    offsetSeconds,
  };
}
