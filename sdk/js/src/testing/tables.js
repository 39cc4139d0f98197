// The tables of a test realm: lists of rows, sorted when they are read.

import { ContractError } from "../errors.js";

const PAGE_ROWS_DEFAULT = 100;
const PAGE_ROWS_MAX = 1_000;

const HOLDS = {
  integer: Number.isSafeInteger,
  number: (value) => typeof value === "number",
  text: (value) => typeof value === "string",
  boolean: (value) => typeof value === "boolean",
  json: () => true,
};

const valuesOf = (row, columns) => columns.map((name) => row[name] ?? null);

/** Compares as many values as both have. Null comes first, and texts sort by their UTF-8. */
function compare(a, b) {
  for (let at = 0; at < Math.min(a.length, b.length); at += 1) {
    const [x, y] = [a[at], b[at]];
    if (x === y) continue;
    if (x === null || y === null) return x === null ? -1 : 1;
    return typeof x === "string" ? Buffer.compare(Buffer.from(x), Buffer.from(y)) : x - y;
  }
  return 0;
}

/** One table. Its methods are those of `wit/contract/tables.wit`, without the table's name. */
export class Table {
  #rows = [];
  #lastId = 0;

  constructor(declared) {
    this.declared = declared;
  }

  /** All rows, by key. */
  get rows() {
    return this.#sorted(this.declared.key).map(({ row }) => this.#shown(row));
  }

  /** A function that makes everything as it is now. */
  saved() {
    const [rows, lastId] = [this.#rows, this.#lastId];
    return () => {
      [this.#rows, this.#lastId] = [rows, lastId];
    };
  }

  get(key) {
    const row = this.#find(key);
    return row === undefined ? null : JSON.stringify(this.#shown(row));
  }

  insert(json) {
    const row = JSON.parse(json);
    const [key, ...others] = this.declared.key;
    if (others.length === 0 && this.#column(key).type === "integer") row[key] ??= this.#lastId + 1;
    return this.#store(row);
  }

  put(json) {
    const row = JSON.parse(json);
    return this.#store(row, this.#with(this.declared.key, valuesOf(row, this.declared.key)));
  }

  update(key, changes) {
    const old = this.#find(key);
    if (old === undefined) throw this.#error(`has no row with the key ${key}`, "not-found");
    const row = { ...old, ...JSON.parse(changes) };
    if (this.declared.key.some((name) => row[name] !== old[name])) {
      throw this.#error("key: cannot change; delete the row, and insert another");
    }
    return this.#store(row, old);
  }

  delete(key) {
    const old = this.#find(key);
    this.#rows = this.#rows.filter((row) => row !== old);
    return old !== undefined;
  }

  page(json) {
    const { index, equal = [], from, below, reverse, after, limit, ...others } = JSON.parse(json);
    const [other] = Object.keys(others);
    if (other) throw this.#error(`range: has no field ${other}`);
    const size = limit ?? PAGE_ROWS_DEFAULT;
    if (!(size >= 1 && size <= PAGE_ROWS_MAX)) throw this.#error(`limit ${size}: use 1 to 1000`);
    const { columns, unique } = index == null ? { columns: this.declared.key } : this.#index(index);
    for (const bound of [from, below]) this.#checkValues(columns, bound == null ? equal : [...equal, bound]);
    const onward = reverse ? -1 : 1;
    const found = this.#sorted(columns).filter(
      ({ place }) =>
        compare(place, equal) === 0 &&
        (from == null || compare(place, [...equal, from]) >= 0) &&
        (below == null || compare(place, [...equal, below]) < 0) &&
        (after == null || compare(place, JSON.parse(after)) * onward > 0) &&
        !(unique && place.includes(null)),
    );
    if (reverse) found.reverse();
    const next = found.length > size ? JSON.stringify(found[size - 1].place) : null;
    return JSON.stringify({ rows: found.slice(0, size).map(({ row }) => this.#shown(row)), next });
  }

  #sorted(columns) {
    const placed = this.#rows.map((row) => ({ row, place: valuesOf(row, [...columns, ...this.declared.key]) }));
    return placed.sort((a, b) => compare(a.place, b.place));
  }

  #shown(row) {
    const optional = this.declared.columns.filter((column) => column.optional);
    return { ...Object.fromEntries(optional.map(({ name }) => [name, null])), ...row };
  }

  #with(columns, values) {
    return this.#rows.find((row) => columns.every((name, at) => row[name] === values[at]));
  }

  #find(json) {
    const key = [JSON.parse(json)].flat();
    const columns = this.declared.key;
    if (key.length !== columns.length) {
      throw this.#error(`key: has ${key.length} values; give ${columns.join(", ")}`);
    }
    this.#checkValues(columns, key);
    return this.#with(columns, key);
  }

  #store(row, old) {
    const { columns, key, indexes } = this.declared;
    const names = [...Object.keys(row), ...columns.map(({ name }) => name)];
    this.#checkValues(names, valuesOf(row, names));
    for (const unique of [key, ...indexes.filter((it) => it.unique).map((it) => it.columns)]) {
      const values = valuesOf(row, unique);
      if (!values.includes(null) && (this.#with(unique, values) ?? old) !== old) {
        throw this.#error(`another row has this ${unique.join(", ")}, which must be unique`, "conflict");
      }
    }
    if (Number.isInteger(row[key[0]])) this.#lastId = Math.max(this.#lastId, row[key[0]]);
    this.#rows = [...this.#rows.filter((it) => it !== old), row];
    return JSON.stringify(this.#shown(row));
  }

  #checkValues(names, values) {
    if (!Array.isArray(values) || values.length > names.length) {
      throw this.#error(`range: wants a list with values of ${names.join(", ")}`);
    }
    values.forEach((value, at) => {
      const { name, type, optional } = this.#column(names[at]);
      if (value === null ? optional : HOLDS[type]?.(value)) return;
      throw this.#error(`column ${name}: holds ${type}, and not ${JSON.stringify(value)}`);
    });
  }

  #column(name) {
    const column = this.declared.columns.find((it) => it.name === name);
    if (column === undefined) throw this.#error(`column "${name}": is not declared`);
    return column;
  }

  #index(name) {
    const index = this.declared.indexes.find((it) => it.name === name);
    if (index === undefined) throw this.#error(`index "${name}": is not declared`);
    return index;
  }

  #error(reason, kind = "invalid") {
    return new ContractError(`table ${this.declared.name}: ${reason}`, kind);
  }
}

/** The interface `tables` for one call. `tables` has the program's, by name. */
export function callTables(tables, checkWrites) {
  const offer =
    (method, writes) =>
    (name, ...args) => {
      if (writes) checkWrites(`tables.${method}`);
      if (tables.has(name)) return tables.get(name)[method](...args);
      throw new ContractError(`table "${name}": is not declared; list it in the contract's tables`, "invalid");
    };
  return {
    get: offer("get", false),
    insert: offer("insert", true),
    put: offer("put", true),
    update: offer("update", true),
    delete: offer("delete", true),
    page: offer("page", false),
  };
}
