// Lines for people: `althing program logs PROGRAM` shows them. They are no part of the state.
//
// A call may log 16 KiB; the rest is dropped. `console` logs here too.

import { host } from "./host.js";
import { inspect } from "./inspect.js";

/** For who looks for a defect. */
export function debug(text) {
  host().log("debug", lineOf(text));
}

/** What happened. */
export function info(text) {
  host().log("info", lineOf(text));
}

/** Something is odd. */
export function warn(text) {
  host().log("warn", lineOf(text));
}

/** Something failed. */
export function error(text) {
  host().log("error", lineOf(text));
}

/** An object shows its fields, unless its class has a text of its own. */
function lineOf(value) {
  if (typeof value !== "object" || value === null) return String(value);
  const isGeneric = [undefined, Object.prototype.toString, Array.prototype.toString].includes(
    value.toString,
  );
  return isGeneric ? inspect(value) : String(value);
}
