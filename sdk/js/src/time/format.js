// The default date formats of a few locales. Anything else throws, because a guess could swap the
// day and the month.

import { localTime } from "./index.js";

const REMEDY = 'format the fields of `localTime` from "althing/time"';

const pad = (number) => String(number).padStart(2, "0");
const clock24 = ({ hour, minute, second }) => [hour, minute, second].map(pad).join(":");
const clock12 = ({ hour, minute, second }) =>
  `${hour % 12 || 12}:${pad(minute)}:${pad(second)} ${hour < 12 ? "AM" : "PM"}`;

const LOCALES = {
  "en-US": {
    date: ({ year, month, day }) => `${month}/${day}/${year}`,
    separator: ", ",
    time: clock12,
  },
  "en-GB": {
    date: ({ year, month, day }) => `${pad(day)}/${pad(month)}/${year}`,
    separator: ", ",
    time: clock24,
  },
  "de-DE": {
    date: ({ year, month, day }) => `${day}.${month}.${year}`,
    separator: ", ",
    time: clock24,
  },
  "sv-SE": {
    date: ({ year, month, day }) => `${year}-${pad(month)}-${pad(day)}`,
    separator: " ",
    time: clock24,
  },
};

/** The parts that each method of `Date` prints. */
export const METHODS = {
  toLocaleString: ["date", "time"],
  toLocaleDateString: ["date"],
  toLocaleTimeString: ["time"],
};

/** Implements `date[method](locales, options)` for options that include `timeZone`. */
export function formatInZone(date, method, locales, { timeZone, ...others }) {
  const option = Object.keys(others).find((name) => others[name] !== undefined);
  if (option !== undefined) {
    throw new RangeError(
      `${method}: option \`${option}\` is not supported with timeZone; ${REMEDY}`,
    );
  }
  const [name = "en-US"] = [locales].flat();
  if (!Object.hasOwn(LOCALES, name)) {
    const supported = Object.keys(LOCALES).join(", ");
    throw new RangeError(
      `${method}: locale "${name}" is not supported with timeZone; use ${supported}, or ${REMEDY}`,
    );
  }
  const locale = LOCALES[name];
  const local = localTime(date, timeZone);
  return METHODS[method].map((part) => locale[part](local)).join(locale.separator);
}
