// The tables and migration steps of the test realm.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { any, contract, ensure, method } from "../src/index.js";
import * as migration from "../src/migration.js";
import { table } from "../src/tables.js";
import { Realm } from "../src/testing/index.js";

const notes = table("notes", {
  columns: { id: "integer", day: "integer", title: "text?" },
  key: "id",
  indexes: { by_day: "day" },
  unique: { by_title: "title" },
});

const Notes = contract({
  tables: [notes],
  calls: { add: method({ row: any }, ({ row }) => notes.insert(row).id) },
  queries: { page: method({ range: any }, ({ range }) => notes.page(range)) },
  migrate() {
    const { rows, next } = notes.page({ after: migration.cursor(), limit: 1 });
    for (const { id, day } of rows) {
      ensure(day < 100, "day: is too late");
      notes.update(id, { day: day * 10 });
    }
    migration.continueAt(next);
  },
});

function withDays(...days) {
  const realm = new Realm(Notes);
  for (const day of days) realm.call("add", { row: { day } });
  return realm;
}

test("a range is paged in the order of its index", () => {
  const realm = withDays(10, 9, 30, 9);
  const range = { index: "by_day", from: 9, below: 30, reverse: true, limit: 2 };
  const first = realm.query("page", { range });
  const second = realm.query("page", { range: { ...range, after: first.next } });
  const ids = [first, second].map(({ rows }) => rows.map(({ id }) => id));
  assert.deepEqual([ids, second.next], [[[1, 4], [2]], null]);
});

test("a row that breaks the declaration is refused", () => {
  const realm = withDays();
  realm.call("add", { row: { day: 1, title: "a" } });
  for (const [row, code] of [
    [{ id: 1, day: 1 }, "conflict"],
    [{ day: 1, title: "a" }, "conflict"],
    [{ day: "1" }, "invalid"],
    [{ day: 1, titel: "b" }, "invalid"],
  ]) {
    assert.throws(() => realm.call("add", { row }), { refusal: { code, data: null } });
  }
  assert.equal(realm.rows("notes").length, 1);
});

test("a failed step undoes the steps before it", () => {
  const realm = withDays(1, 20);
  realm.migrate("1");
  assert.throws(() => realm.migrate("2"), /too late/);
  assert.deepEqual(realm.rows("notes").map(({ day }) => day), [10, 200]);
});

test("the realm of another copy of the SDK runs the contract", async (context) => {
  const copy = mkdtempSync(join(tmpdir(), "althing-sdk-"));
  context.after(() => rmSync(copy, { recursive: true }));
  cpSync(new URL("../src", import.meta.url), copy, { recursive: true });
  writeFileSync(join(copy, "package.json"), '{"type": "module"}');
  const other = await import(join(copy, "testing/index.js"));
  const realm = new other.Realm(Notes);
  assert.equal(realm.call("add", { row: { day: 1 } }), 1);
  assert.throws(() => realm.call("add", { row: {} }), { refusal: { code: "invalid", data: null } });
});
