// One poll of a driver.

import { finished } from "../hooks.js";
import { inspect } from "../inspect.js";
import { Reading } from "./reading.js";

/** The readings that `poll` returns or yields. */
export function readingsOf(poll) {
  const readings = finished("poll", () => {
    const result = poll();
    const isIterable = typeof result === "object" && result?.[Symbol.iterator] !== undefined;
    return isIterable ? Array.from(result) : result;
  });
  if (!Array.isArray(readings)) {
    throw new TypeError(`poll: returned ${inspect(readings)}; return a list of readings, or []`);
  }
  for (const reading of readings) {
    if (reading instanceof Reading) continue;
    // This names `async` if the item is a promise.
    finished("poll", () => reading);
    throw new TypeError(
      `poll: ${inspect(reading)} is no Reading; use \`new Reading(name, value)\``,
    );
  }
  return readings;
}
