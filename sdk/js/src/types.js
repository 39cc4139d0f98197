// Types of arguments: from JSON to what a method gets.
//
// Each type has its JSON schema beside it. `althing` refuses arguments that do not fit the schema before
// anything is signed, so a schema must allow all that its type takes.

import { encoded, parse } from "./json.js";
import { decode as fromUtf8 } from "./utf8.js";

/** Characters of a wrong value that are shown. */
const SHOWN_CHARS_MAX = 64;

/** A value is not what its type says. */
export class Mismatch extends Error {
  constructor(text, path = "") {
    super(path ? `\`${path}\`: ${text}` : text);
    this.text = text;
    this.path = path;
  }

  /** The same, seen from the value that holds this one. */
  within(step) {
    const dot = this.path && !this.path.startsWith("[") ? "." : "";
    return new Mismatch(this.text, `${step}${dot}${this.path}`);
  }
}

/** A type: turns a value of JSON into one of it. Only the build asks for its `schema`. */
class Type {
  constructor(expected, decode, schema) {
    this.expected = expected;
    this.decode = decode;
    this.schema = schema;
  }

  /** The same, for an argument that may be left out: then it is `value`. */
  or(value) {
    return this.#with({ fallback: { value } });
  }

  /** The same, with a text that tells people what the value means. */
  about(description) {
    return this.#with({ schema: () => ({ ...schemaOf(this), description }) });
  }

  /** The same, for numbers from `limit` on, or with at least that many characters or items. */
  min(limit) {
    return this.#bounded("min", limit, "at least", (size) => size >= limit);
  }

  /** The same, for numbers up to `limit`, or with at most that many characters or items. */
  max(limit) {
    return this.#bounded("max", limit, "at most", (size) => size <= limit);
  }

  #bounded(side, limit, words, holds) {
    const measure = MEASURES[schemaOf(this).type];
    if (measure === undefined || !Number.isFinite(Number(limit))) {
      throw new TypeError(`${side}: takes a number, and works on numbers, text, lists and maps`);
    }
    const decode = (value) => {
      const decoded = this.decode(value);
      if (isSurely(holds, value)) return decoded;
      const size = measure.of(value);
      if (!holds(size)) throw new Mismatch(`${size}${measure.unit}, expected ${words} ${limit}`);
      return decoded;
    };
    return this.#with({ decode, schema: () => ({ ...schemaOf(this), [measure[side]]: limit }) });
  }

  #with(changes) {
    return Object.assign(new Type(), this, changes);
  }
}

const AMOUNT = { min: "minimum", max: "maximum", unit: "", of: (value) => value };

/** What `min` and `max` measure in each type of JSON, and their keywords in its schema. */
const MEASURES = {
  integer: AMOUNT,
  number: AMOUNT,
  string: { min: "minLength", max: "maxLength", unit: " characters", of: (text) => [...text].length },
  array: { min: "minItems", max: "maxItems", unit: " items", of: (value) => value.length },
  object: {
    min: "minProperties",
    max: "maxProperties",
    unit: " fields",
    of: (value) => Object.keys(value).length,
  },
};

/** Counting characters costs much fuel. A text has between half its length and its length of them. */
function isSurely(holds, value) {
  return typeof value === "string" && holds(value.length) && holds(Math.ceil(value.length / 2));
}

function plain(expected, fits, schema) {
  const decode = (value) => {
    if (!fits(value)) throw unexpected(value, expected);
    return value;
  };
  return new Type(expected, decode, () => schema);
}

/** Anything that JSON can hold; integers beyond 2^53 are BigInt. */
export const any = plain("anything", () => true, {});
/** true or false. */
export const bool = plain("a boolean", (value) => typeof value === "boolean", { type: "boolean" });
/** Text. */
export const text = plain("a string", (value) => typeof value === "string", { type: "string" });
/** A number. */
export const number = new Type("a number", finite, () => ({ type: "number" }));
/** An integer of any size, as BigInt. */
export const integer = new Type(
  "an integer",
  (value) => whole(value, "an integer"),
  () => ({ type: "integer" }),
);

/** Integers in 8 to 32 bits, as numbers. */
export const u8 = between("u8", 0n, 0xffn, Number);
export const u16 = between("u16", 0n, 0xffffn, Number);
export const u32 = between("u32", 0n, 0xffff_ffffn, Number);
export const i8 = between("i8", -0x80n, 0x7fn, Number);
export const i16 = between("i16", -0x8000n, 0x7fffn, Number);
export const i32 = between("i32", -0x8000_0000n, 0x7fff_ffffn, Number);
/** Integers in 64 bits, as BigInt. */
export const u64 = between("u64", 0n, (1n << 64n) - 1n, BigInt);
export const i64 = between("i64", -(1n << 63n), (1n << 63n) - 1n, BigInt);

function between(name, low, high, convert) {
  const decode = (value) => {
    const found = whole(value, name);
    if (found < low || found > high) {
      throw new Mismatch(`invalid value: ${described(value)}, expected ${name}`);
    }
    return convert(found);
  };
  return new Type(name, decode, () => ({ type: "integer", minimum: low, maximum: high }));
}

function finite(value) {
  const found = typeof value === "bigint" ? Number(value) : value;
  if (!Number.isFinite(found)) throw unexpected(value, "a number");
  return found;
}

function whole(value, expected) {
  if (typeof value === "bigint") return value;
  // Beyond that a number that was written with an exponent is not exact.
  if (Number.isSafeInteger(value)) return BigInt(value);
  throw unexpected(value, expected);
}

/** One of these texts. */
export function choice(...texts) {
  const expected = oneOf(texts, "");
  const decode = (value) => {
    if (texts.includes(value)) return value;
    throw new Mismatch(`invalid value: ${described(value)}, expected ${expected}`);
  };
  return new Type(expected, decode, () => ({ enum: texts }));
}

/** The type, or null. */
export function nullable(type) {
  const decode = (value) => (value === null ? null : type.decode(value));
  return new Type(type.expected, decode, () => ({ anyOf: [schemaOf(type), { type: "null" }] }));
}

/** The first of these types that fits. */
export function either(...types) {
  const decode = (value) => {
    const mismatches = [];
    for (const type of types) {
      try {
        return type.decode(value);
      } catch (error) {
        if (!(error instanceof Mismatch)) throw error;
        mismatches.push(error);
      }
    }
    // If only one form got as far as a field, that form was meant.
    const inner = mismatches.filter(({ path }) => path !== "");
    if (inner.length === 1) throw inner[0];
    const reasons = mismatches.map(({ message }) => message).join("; ");
    throw new Mismatch(`fits none of the ${types.length} forms: ${reasons}`);
  };
  return new Type("one of several forms", decode, () => ({ anyOf: types.map(schemaOf) }));
}

/** An array of the type. */
export function list(type) {
  const decode = (value) => {
    if (!Array.isArray(value)) throw unexpected(value, "a sequence");
    return value.map((item, at) => inside(`[${at}]`, () => type.decode(item)));
  };
  return new Type("a sequence", decode, () => ({ type: "array", items: schemaOf(type) }));
}

/** A `Map` from text to the type. */
export function map(type) {
  const decode = (value) => {
    if (!isObject(value)) throw unexpected(value, "an object");
    const pair = ([name, item]) => [name, inside(shown(name), () => type.decode(item))];
    return new Map(Object.entries(value).map(pair));
  };
  const schema = () => ({ type: "object", additionalProperties: schemaOf(type) });
  return new Type("an object", decode, schema);
}

/** An object with exactly these fields. */
export function object(fields) {
  for (const [name, type] of Object.entries(fields)) {
    if (!(type instanceof Type)) throw new TypeError(`\`${name}\` has no type; \`any\` takes all`);
  }
  const names = Object.keys(fields);
  const decode = (value) => {
    if (!isObject(value)) throw unexpected(value, "an object");
    for (const name of Object.keys(value)) {
      if (!Object.hasOwn(fields, name)) {
        const expected = oneOf(names, "expected ") || "there are none";
        throw new Mismatch(`unknown field \`${shown(name)}\`, ${expected}`);
      }
    }
    const decoded = {};
    for (const name of names) {
      const type = fields[name];
      if (Object.hasOwn(value, name)) {
        decoded[name] = inside(name, () => type.decode(value[name]));
      } else if (type.fallback) {
        decoded[name] = type.fallback.value;
      } else {
        throw new Mismatch(`missing field \`${name}\``);
      }
    }
    return decoded;
  };
  return new Type("an object", decode, () => schemaOfFields(fields));
}

/** A type that an author wrote by hand, say one that holds itself, has no schema: anything may fit it. */
export function schemaOf(type) {
  return type.schema?.() ?? {};
}

function schemaOfFields(fields) {
  const all = Object.entries(fields);
  const required = all.filter(([, type]) => !type.fallback).map(([name]) => name);
  const property = ([name, type]) => [name, { ...schemaOf(type), ...defaultOf(type) }];
  return {
    type: "object",
    additionalProperties: false,
    properties: Object.fromEntries(all.map(property)),
    ...(required.length > 0 && { required }),
  };
}

/** The keyword `default` for an argument that has one, unless no caller could give that value. */
function defaultOf(type) {
  if (!type.fallback) return {};
  const { value } = type.fallback;
  try {
    const plain = value instanceof Map ? Object.fromEntries(value) : value;
    const keyword = parse(fromUtf8(encoded({ default: plain }, "default")));
    type.decode(keyword.default);
    return keyword;
  } catch {
    return {};
  }
}

function inside(step, decode) {
  try {
    return decode();
  } catch (error) {
    throw error instanceof Mismatch ? error.within(step) : error;
  }
}

function isObject(value) {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function unexpected(value, expected) {
  return new Mismatch(`invalid type: ${described(value)}, expected ${expected}`);
}

/** What a value of JSON is, in words. */
function described(value) {
  if (value === null) return "null";
  switch (typeof value) {
    case "boolean":
      return `boolean \`${value}\``;
    case "bigint":
      return value.toString().length <= 80 ? `integer \`${value}\`` : "huge integer";
    case "number":
      return `${Number.isSafeInteger(value) ? "integer" : "floating point"} \`${value}\``;
    case "string":
      return `string "${shown(value)}"`;
    default:
      return Array.isArray(value) ? "sequence" : "map";
  }
}

/** `name`, cut when it is long. */
export function shown(name) {
  return name.length <= SHOWN_CHARS_MAX ? name : `${name.slice(0, SHOWN_CHARS_MAX)}...`;
}

/** A choice in words: "`a`", "`a` or `b`", "one of `a`, `b`, `c`"; nothing for none. */
export function oneOf(names, before) {
  const quoted = names.map((name) => `\`${name}\``);
  if (quoted.length === 0) return "";
  if (quoted.length <= 2) return before + quoted.join(" or ");
  return `${before}one of ${quoted.join(", ")}`;
}
