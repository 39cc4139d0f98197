// Checks the arguments of calls to the worker. In a component, a value of the wrong type would trap.

import { inspect } from "../inspect.js";

/** `value` as a string that the world takes. */
export function checkedText(what, value) {
  if (typeof value === "string") return value.replace(/\p{Surrogate}/gu, "\ufffd");
  throw new TypeError(`${what} must be a string, not ${inspect(value)}`);
}

/** `value` as a whole number from 0 on. A fraction is rounded up. */
export function checkedCount(what, value) {
  const count = ["number", "bigint"].includes(typeof value) ? Math.ceil(Number(value)) : Number.NaN;
  if (Number.isSafeInteger(count) && count >= 0) return count;
  throw new TypeError(`${what} must be a number from 0 to 2^53 - 1, not ${inspect(value)}`);
}
