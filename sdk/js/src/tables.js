// Tables: rows with a key and indexes, which the node keeps.

import { host, wanted } from "./host.js";
import { stringified } from "./json.js";

wanted.full = true;

/** Rows that `rows` fetches at a time: what is fetched is paid for. */
const PAGE_ROWS = 64;

class Table {
  #name;

  constructor(name, { columns, key, indexes = {}, unique = {}, ...others }) {
    const [other] = Object.keys(others);
    if (other) throw new TypeError(`a table has columns, key, indexes and unique; not ${other}`);
    this.#name = name;
    /** What the node gets. */
    this.declaration = {
      name,
      columns: Object.entries(columns).map(columnOf),
      key: [key].flat(),
      indexes: [...indexesOf(indexes, false), ...indexesOf(unique, true)],
    };
  }

  /** The row with `key`, or null. A key of several columns is a list. */
  get(key) {
    return JSON.parse(host().tables.get(this.#name, this.#json(key, "key")) ?? "null");
  }

  /** Adds a row, and gives it. If the key is one integer and the row lacks it, it gets the next number. */
  insert(row) {
    return JSON.parse(host().tables.insert(this.#name, this.#json(row, "row")));
  }

  /** Adds a row, or replaces the one with its key. */
  put(row) {
    return JSON.parse(host().tables.put(this.#name, this.#json(row, "row")));
  }

  /** Sets the columns that `changes` has, and gives the row. */
  update(key, changes) {
    const args = [this.#json(key, "key"), this.#json(changes, "changes")];
    return JSON.parse(host().tables.update(this.#name, ...args));
  }

  /** Deletes a row; true when it was there. */
  delete(key) {
    return host().tables.delete(this.#name, this.#json(key, "key"));
  }

  /** `{ rows, next }` for `{ index, equal, from, below, reverse, after, limit }`. */
  page(range = {}) {
    return JSON.parse(host().tables.page(this.#name, this.#json(range, "range")));
  }

  /** The rows of a range, fetched page by page as they are used. `limit` counts them all. */
  *rows({ limit = Infinity, after = null, ...range } = {}) {
    for (let left = limit, next = after; left > 0; ) {
      const page = this.page({ ...range, after: next, limit: Math.min(left, PAGE_ROWS) });
      yield* page.rows;
      if (page.next === null) return;
      [left, next] = [left - page.rows.length, page.next];
    }
  }

  #json(value, what) {
    return stringified(value, `table ${this.#name}: ${what}`);
  }
}

function columnOf([name, type]) {
  if (typeof type !== "string") {
    throw new TypeError(`column ${name}: wants the name of a type, like "integer" or "text?"`);
  }
  return { name, type: type.replace(/\?$/, ""), optional: type.endsWith("?") };
}

function indexesOf(indexes, unique) {
  return Object.entries(indexes).map(([name, columns]) => ({
    name,
    columns: [columns].flat(),
    unique,
  }));
}

/** Declares a table. List it in the contract's `tables`. */
export function table(name, declaration) {
  return new Table(name, declaration);
}
