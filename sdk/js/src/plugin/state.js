// The export `state` of a driver: an object of JSON values that outlasts the instance.

import { encoded, parse } from "../json.js";
import * as log from "../log.js";
import { decode } from "../utf8.js";

/** Bytes of the JSON that the node keeps. */
export const SAVED_BYTES_MAX = 64 << 10;

function isObject(value) {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/** `state` as JSON. */
export function save(state) {
  if (!isObject(state)) throw new TypeError("the export `state` is kept, so it must be a plain object");
  const bytes = encoded(state, "the export `state`");
  if (bytes.length > SAVED_BYTES_MAX) {
    throw new RangeError(
      `the export \`state\` has ${bytes.length} bytes as JSON, and the node keeps ${SAVED_BYTES_MAX}`,
    );
  }
  return decode(bytes);
}

/**
 * Puts the keys that an earlier instance saved into `state`. Keys that only this version has stay.
 * An error here would end every later instance too, so the driver starts without a text that is no object.
 */
export function restore(state, saved) {
  if (saved === "") return;
  try {
    const kept = parse(saved);
    if (!isObject(kept)) throw new TypeError("it is no object");
    Object.assign(state, kept);
  } catch (error) {
    log.warn(`the export \`state\` starts anew, because the saved text is not understood: ${error.message}`);
  }
}
