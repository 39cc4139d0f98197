// `structuredClone`, without transfers.

/** A deep copy of `value`. An instance of an author's class becomes a plain object. */
export function structuredClone(value) {
  return cloned(value, new Map());
}

/** `copies` keeps shared and circular references as they are in the original. */
function cloned(value, copies) {
  if (typeof value === "function" || typeof value === "symbol") {
    throw new DOMException(`structuredClone: cannot copy a ${typeof value}`, "DataCloneError");
  }
  if (typeof value !== "object" || value === null) return value;
  if (copies.has(value)) return copies.get(value);

  const inner = (item) => cloned(item, copies);
  const copy = shell(value, inner);
  copies.set(value, copy);
  if (value instanceof Map) {
    for (const [key, item] of value) copy.set(inner(key), inner(item));
  } else if (value instanceof Set) {
    for (const item of value) copy.add(inner(item));
  } else if (!ArrayBuffer.isView(value)) {
    for (const [name, item] of Object.entries(value)) {
      // An assignment to a field named `__proto__` would change the prototype.
      const field = { value: inner(item), writable: true, enumerable: true, configurable: true };
      Object.defineProperty(copy, name, field);
    }
  }
  return copy;
}

/** An object of the same built-in type, still without its items and fields. */
function shell(value, inner) {
  if (Array.isArray(value)) return new Array(value.length);
  if (value instanceof Map) return new Map();
  if (value instanceof Set) return new Set();
  if (value instanceof Date) return new Date(value.getTime());
  if (value instanceof RegExp) return new RegExp(value);
  if (value instanceof ArrayBuffer) return value.slice(0);
  if (value instanceof Error) return Object.assign(new Error(value.message), { name: value.name });
  if (ArrayBuffer.isView(value)) {
    const View = globalThis[value[Symbol.toStringTag]];
    return new View(inner(value.buffer), value.byteOffset, value.length ?? value.byteLength);
  }
  return {};
}
