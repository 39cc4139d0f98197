// Looks up UTC offsets. The table is part of the program, so every node gets the same answer.
//
// A zone is stored as `RULE|SINCE|OFFSETS|HISTORY`. The POSIX rule applies from the Unix time
// `SINCE`. The history covers 1970 until then: each period is its length in base 36, followed by a
// capital letter that indexes the offsets. All numbers are seconds.

import { offsetByRule } from "./rule.js";
import table from "./table.js";

const ZONES = new Map();
for (const [names, data] of Object.entries(table)) {
  for (const name of names.toLowerCase().split(" ")) ZONES.set(name, data);
}

/** Returns how many seconds `timeZone` is ahead of UTC at a Unix time. */
export function offsetAt(timeZone, time) {
  const data = ZONES.get(String(timeZone).toLowerCase());
  if (data === undefined) {
    throw new RangeError(`timeZone "${timeZone}": is unknown; use a name like "Europe/Berlin"`);
  }
  if (time < 0 && data !== ZONES.get("utc")) {
    throw new RangeError(`timeZone "${timeZone}": has no data before 1970; use "UTC"`);
  }
  const [rule, since, offsets, history] = data.split("|");
  if (time < Number(since)) {
    let end = 0;
    for (const [, length, letter] of history.matchAll(/([0-9a-z]+)([A-Z])/g)) {
      end += Number.parseInt(length, 36);
      if (time < end) return Number(offsets.split(",")[letter.charCodeAt(0) - "A".charCodeAt(0)]);
    }
  }
  return offsetByRule(rule, time);
}
