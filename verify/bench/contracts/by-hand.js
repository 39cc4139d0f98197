// Keeps bookings and their three indexes in raw keys, as a contract without tables must.

import { contract, db, ensure, list, method, number, object, text, u32 } from "althing";

const pad = (value) => String(value).padStart(9, "0");
const booking = object({ member: text, machine: text, start: u32, end: u32, euros: number });

function insert(row) {
  const { member, machine, start } = row;
  const slot = `m/${machine}/${pad(start)}`;
  ensure(db.get(slot) === null, `${machine}: is taken`);
  const id = db.getJson("count", 0) + 1;
  db.putJson("count", id);
  db.putJson(`b/${pad(id)}`, { id, ...row, paid: true });
  db.put(slot, pad(id));
  db.put(`u/${member}/${pad(start)}/${pad(id)}`, pad(id));
  db.put(`s/${pad(start)}/${pad(id)}`, pad(id));
}

export default contract({
  calls: { load: method({ rows: list(booking) }, ({ rows }) => rows.forEach(insert)) },
});
