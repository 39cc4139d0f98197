// The next version of the manual's bookings, which has cents for euros.

import { contract } from "althing";
import * as migration from "althing/migration";
import { table } from "althing/tables";

const bookings = table("bookings", {
  columns: {
    id: "integer",
    member: "text",
    machine: "text",
    start: "integer",
    end: "integer",
    cents: "integer",
    paid: "boolean",
  },
  key: "id",
  indexes: { by_member: ["member", "start"], by_start: ["start"] },
  unique: { by_machine: ["machine", "start"] },
});

export default contract({
  tables: [bookings],
  migrate() {
    const { rows, next } = bookings.page({ after: migration.cursor() });
    for (const { euros, ...row } of rows) bookings.put({ ...row, cents: Math.round(euros * 100) });
    migration.continueAt(next);
  },
});
