// JSON whose integers are exact: beyond 2^53 they are BigInt, in both directions.

import { ContractError } from "./errors.js";
import { encode } from "./utf8.js";

/** Levels that the quick checks look into. Deeper values take the slow way. */
const LEVELS_MAX = 64;
// A text that is a value (not a key, which a colon follows), or a number.
const TOKENS = /"(?:[^"\\]|\\.)*"(\s*:)?|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

/** The value of a JSON text. Of a key that is there twice, the last counts. */
export function parse(text) {
  const value = JSON.parse(text);
  return holdsLarge(value, LEVELS_MAX) ? JSON.parse(marked(text), unmark) : value;
}

/** Whether a number in `value` may have lost digits. A search of the text would cost more fuel. */
function holdsLarge(value, levels) {
  if (typeof value === "number") return Math.abs(value) > Number.MAX_SAFE_INTEGER;
  if (typeof value !== "object" || value === null) return false;
  if (levels === 0) return true;
  const items = Object.values(value);
  for (let at = 0; at < items.length; at += 1) {
    if (typeof items[at] !== "string" && holdsLarge(items[at], levels - 1)) return true;
  }
  return false;
}

/** The same JSON, each text in it with a mark before it, and large integers as texts with another. */
function marked(text) {
  return text.replace(TOKENS, (token, colon) => {
    if (colon !== undefined) return token;
    if (token[0] === '"') return `"s${token.slice(1)}`;
    return /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"i${token}"` : token;
  });
}

function unmark(_key, value) {
  if (typeof value !== "string") return value;
  return value[0] === "i" ? BigInt(value.slice(1)) : value.slice(1);
}

/** `value` as JSON, unless it is bytes. `what` names it in the error. */
export function encoded(value, what) {
  return value instanceof Uint8Array ? value : encode(stringified(value, what));
}

/** The JSON text of `value`. With `takesMaps`, a `Map` is written as an object. */
export function stringified(value, what, takesMaps = false) {
  if (typeof value === "bigint") return String(value);
  if (isPlain(value, LEVELS_MAX)) return JSON.stringify(value) ?? "null";
  try {
    return written(value, new Set(), takesMaps) ?? "null";
  } catch (error) {
    if (error instanceof Unwritable) throw new ContractError(`${what}: ${error.message}`);
    throw error;
  }
}

class Unwritable extends Error {}

/** Whether `JSON.stringify` gives the same text as `written`, which costs several times the fuel. */
function isPlain(value, levels) {
  const type = typeof value;
  if (type === "number") return Number.isFinite(value);
  if (type !== "object") return type === "string" || type === "boolean" || type === "undefined";
  if (value === null) return true;
  if (levels === 0 || value.toJSON !== undefined) return false;
  if (!Array.isArray(value) && Object.getPrototypeOf(value) !== Object.prototype) return false;
  const items = Object.values(value);
  for (let at = 0; at < items.length; at += 1) {
    if (typeof items[at] !== "string" && !isPlain(items[at], levels - 1)) return false;
  }
  return true;
}

/** As `JSON.stringify`, but what has no JSON is an error and not something else. */
function written(value, above, takesMaps) {
  switch (typeof value) {
    case "string":
      return JSON.stringify(value);
    case "boolean":
    case "bigint":
      return String(value);
    case "number":
      if (Number.isFinite(value)) return JSON.stringify(value);
      throw new Unwritable(`JSON has no ${value}`);
    case "undefined":
      return undefined;
    case "object":
      return value === null ? "null" : writtenObject(value, above, takesMaps);
    default:
      throw new Unwritable(`JSON has no ${typeof value}`);
  }
}

function writtenObject(value, above, takesMaps) {
  if (typeof value.toJSON === "function") return written(value.toJSON(), above, takesMaps);
  if (value instanceof Promise) throw new Unwritable("JSON has no Promise; remove `async`");
  const isMap = takesMaps && value instanceof Map;
  const prototype = Object.getPrototypeOf(value);
  const plain = prototype === null || prototype === Object.prototype || Array.isArray(value);
  if (!plain && !isMap) {
    throw new Unwritable(`JSON has no ${value.constructor?.name ?? "such object"}`);
  }
  if (above.has(value)) throw new Unwritable("an object holds itself");
  above.add(value);
  let text;
  if (Array.isArray(value)) {
    text = `[${value.map((item) => written(item, above, takesMaps) ?? "null").join(",")}]`;
  } else {
    const fields = [];
    for (const [name, inner] of Object.entries(isMap ? Object.fromEntries(value) : value)) {
      const json = written(inner, above, takesMaps);
      if (json !== undefined) fields.push(`${JSON.stringify(name)}:${json}`);
    }
    text = `{${fields.join(",")}}`;
  }
  above.delete(value);
  return text;
}
