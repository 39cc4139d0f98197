// Counts how often each call, schedule, job result and migration has taken effect. The test builds two versions.

import { context, contract, method, u32 } from "althing";
import * as later from "althing/later";
import * as migration from "althing/migration";
import { table } from "althing/tables";

const IS_SECOND = false;
const COUNTS = { calls: 0, reminded: 0, settled: 0, migrated: 0 };
const columns = Object.fromEntries(["id", ...Object.keys(COUNTS)].map((name) => [name, "integer"]));
const indexes = IS_SECOND ? { by_calls: "calls" } : {};
const items = table("items", { columns, key: "id", indexes });

function count(id, column) {
  const row = items.get(id) ?? { id, ...COUNTS };
  items.put({ ...row, [column]: row[column] + 1 });
}

function order({ id }) {
  count(id, "calls");
  later.call(`remind/${id}`, context.timestampUs() + 500_000, "remind", { id });
  later.job(`charge/${id}`, { type: "charge", arguments: { id } }, "settle", { id });
  return context.index();
}

function migrate() {
  const { rows, next } = items.page({ after: migration.cursor(), limit: 5 });
  for (const { id } of rows) count(id, "migrated");
  migration.continueAt(next);
}

export default contract({
  tables: [items],
  calls: { order: method({ id: u32 }, order) },
  scheduled: {
    remind: method({ id: u32 }, ({ id }) => count(id, "reminded")),
    settle: method({ id: u32, result: later.result }, ({ id, result }) => {
      if (result.value?.paid) count(id, "settled");
    }),
  },
  queries: {
    crash: method({}, () => undefined.field),
  },
  migrate: IS_SECOND ? migrate : undefined,
});
