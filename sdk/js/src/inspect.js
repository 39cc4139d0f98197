// Any value as text for people, much as Node.js prints it, but on one line.

import { framesOf } from "./stack.js";

/** Levels of objects that are shown. */
const LEVELS_MAX = 5;
/** Items or fields of one object that are shown. */
const ITEMS_MAX = 100;

/** `value` with its fields. `above` has the objects that contain it. */
export function inspect(value, above = []) {
  switch (typeof value) {
    case "string":
      return JSON.stringify(value);
    case "bigint":
      return `${value}n`;
    case "function":
      return `[Function: ${value.name || "anonymous"}]`;
    case "object":
      return value === null ? "null" : inspectObject(value, above);
    default:
      return String(value);
  }
}

function inspectObject(value, above) {
  if (above.includes(value)) return "[Circular]";
  if (value instanceof Date) return value.toJSON() ?? "Invalid Date";
  if (value instanceof RegExp) return String(value);
  const kind = Object.getPrototypeOf(value)?.constructor?.name || "Object";
  if (above.length === LEVELS_MAX) return `[${kind}]`;
  const path = [...above, value];
  const inner = (item) => inspect(item, path);

  if (value instanceof Error) {
    const fields = Object.keys(value).some((name) => name !== "name") ? fieldsOf(value, inner) : "";
    const title = `${value.name}: ${value.message} ${fields}`.trimEnd();
    return above.length === 0 ? [title, ...framesOf(value)].join("\n") : `[${title}]`;
  }
  if (Array.isArray(value)) return listed("[]", value, value.length, inner);
  if (value instanceof Map) {
    const pair = ([key, item]) => `${inner(key)} => ${inner(item)}`;
    return `${kind}(${value.size}) ${listed("{}", value, value.size, pair)}`;
  }
  if (value instanceof Set)
    return `${kind}(${value.size}) ${listed("{}", value, value.size, inner)}`;
  if (ArrayBuffer.isView(value) && Symbol.iterator in value) {
    return `${kind}(${value.length}) ${listed("[]", value, value.length, inner)}`;
  }
  return kind === "Object" ? fieldsOf(value, inner) : `${kind} ${fieldsOf(value, inner)}`;
}

function fieldsOf(object, inner) {
  const names = Object.keys(object);
  const field = (name) => {
    const key = /^[A-Za-z_$][\w$]*$/.test(name) ? name : JSON.stringify(name);
    // Printing must not run the program's code.
    const { get, value } = Object.getOwnPropertyDescriptor(object, name);
    return `${key}: ${get === undefined ? inner(value) : "[Getter]"}`;
  };
  return listed("{}", names, names.length, field);
}

function listed([open, close], items, count, show) {
  if (count === 0) return open + close;
  const parts = [];
  for (const item of items) {
    if (parts.length === ITEMS_MAX) break;
    parts.push(show(item));
  }
  if (count > ITEMS_MAX) parts.push(`... ${count - ITEMS_MAX} more`);
  return `${open} ${parts.join(", ")} ${close}`;
}
