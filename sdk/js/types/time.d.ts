/** What calendars and clocks show in a time zone. */
export interface LocalTime {
  year: number;
  /** 1 to 12. */
  month: number;
  day: number;
  /** 1 is Monday, and 7 is Sunday. */
  weekday: number;
  hour: number;
  minute: number;
  second: number;
  /** How far the zone is ahead of UTC. */
  offsetSeconds: number;
}

/**
 * Returns the date and time in a zone like `Europe/Berlin`. A number is in Unix milliseconds.
 * Throws a `RangeError` for an unknown zone, or for a time before 1970 outside UTC.
 */
export function localTime(instant: Date | number, timeZone: string): LocalTime;
