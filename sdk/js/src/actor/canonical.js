// The JSON that a realm takes from an actor, for the stage.

import { ContractError } from "../errors.js";
import { parse } from "../json.js";

const LEVELS_MAX = 64;

/** `json` with its keys in order. Throws if a realm would refuse it. `what` names it in the error. */
export function canonical(what, json, bytesMax) {
  const text = JSON.stringify(sorted(what, parse(json), LEVELS_MAX));
  const bytes = Buffer.byteLength(text);
  if (bytes > bytesMax)
    throw new ContractError(`${what}: ${bytes} bytes, the limit is ${bytesMax}`);
  return text;
}

function sorted(what, value, levels) {
  if (typeof value === "string" && /\p{Surrogate}/u.test(value)) {
    throw new ContractError(`${what}: has half of a surrogate pair; cut text between characters`);
  }
  if (typeof value === "bigint") {
    if (String(Number(value)) === String(value)) return Number(value);
    throw new ContractError(`${what}: a double cannot hold ${value}; write it as a string`);
  }
  if (typeof value !== "object" || value === null) return value;
  if (levels === 0) throw new ContractError(`${what}: has more than ${LEVELS_MAX} levels`);
  const inner = (item) => sorted(what, item, levels - 1);
  if (Array.isArray(value)) return value.map(inner);
  const names = Object.keys(value).sort();
  return Object.fromEntries(names.map((name) => [inner(name), inner(value[name])]));
}
