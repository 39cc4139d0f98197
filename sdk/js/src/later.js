// Work that follows the call, and is undone with it. Each item ends in one of the contract's `scheduled` methods.

import { scheduledCall } from "./contract.js";
import { host, wanted } from "./host.js";
import { stringified } from "./json.js";
import { any, nullable, object, text } from "./types.js";

wanted.full = true;

/** The type of the argument `result`, which a job's end adds. `error` is null if the job is done. */
export const result = object({ value: any, error: nullable(text) });

/** Calls `method` at the realm's time `atUs`. Replaces a waiting call of that `name`. */
export function call(name, atUs, method, args = {}) {
  // A time that is no number would otherwise be due at once.
  if (typeof atUs !== "bigint" && !Number.isFinite(atUs)) {
    throw new TypeError(`later work ${name}: wants its time as a number of microseconds`);
  }
  const time = Math.max(0, Math.ceil(Number(atUs)));
  host().later.call(name, time, ...scheduledCall(method, args));
}

/** Dispatches a job with the grants of `program:ID`. At its end, `method` gets `args` and `result`. */
export function job(name, { atUs, backoffMs, ...spec }, method, args = {}) {
  const json = stringified({ ...spec, at_us: atUs, backoff_ms: backoffMs }, "job");
  const then = scheduledCall(method, args, { result: { value: null, error: null } });
  host().later.job(name, json, ...then);
}

/** Drops an item and cancels its job; true when it was there. A running attempt may still have its effects. */
export function cancel(name) {
  return host().later.cancel(name);
}
