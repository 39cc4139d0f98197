// A workshop's bookings, stock and damage reports. Times are minutes since 1970, UTC.

import { contract, ensure, events, i32, method, nullable, text, u32 } from "althing";
import * as later from "althing/later";
import * as people from "althing/people";
import { table } from "althing/tables";

const EUROS_PER_MINUTE = 0.25;
const REMINDER_MINUTES = 10;
const MINUTE_US = 60e6;

const bookings = table("bookings", {
  columns: {
    id: "integer",
    member: "text",
    machine: "text",
    start: "integer",
    end: "integer",
    euros: "number",
    paid: "boolean",
  },
  key: "id",
  indexes: { by_member: ["member", "start"], by_start: ["start"] },
  unique: { by_machine: ["machine", "start"] },
});
const stock = table("stock", { columns: { item: "text", left: "integer" }, key: "item" });
const damages = table("damages", { columns: { id: "integer", photo: "text" }, key: "id" });

export default contract({
  tables: [bookings, stock, damages],
  calls: {
    book: method({ machine: text, start: u32, end: u32 }, book, "Books a machine, and charges for it."),
    cancel: method({ id: u32 }, cancel, "Frees a paid booking. Its member and admins may."),
    take: method({ item: text, amount: i32 }, take, "Takes from the stock. Admins refill it with less than 0."),
    report: method({ photo: text }, ({ photo }) => damages.insert({ photo }).id, "Notes a damage."),
  },
  scheduled: {
    settle: method({ id: u32, result: later.result }, settle),
    remind: method({ id: u32 }, remind),
  },
  queries: {
    mine: method({ after: nullable(text).or(null) }, mine, "The caller's bookings, a page at a time."),
    day: method({ start: u32 }, day, "The bookings that begin in the 24 hours from `start`."),
    damages: method({}, () => damages.page({ reverse: true, limit: 10 }).rows, "The latest damages."),
  },
});

function book({ machine, start, end }) {
  ensure(start < end, "end: must be after the start");
  const range = { index: "by_machine", equal: [machine], below: end, reverse: true, limit: 1 };
  const [last] = bookings.page(range).rows;
  ensure(!last || last.end <= start, `${machine}: is taken`, "taken", { until: last?.end });
  const [member, euros] = [caller(), (end - start) * EUROS_PER_MINUTE];
  const { id } = bookings.insert({ member, machine, start, end, euros, paid: false });
  later.job(`charge/${id}`, { type: "charge", arguments: { member, euros } }, "settle", { id });
  return id;
}

function settle({ id, result }) {
  if (!result.value?.paid) return bookings.delete(id);
  const { start } = bookings.update(id, { paid: true });
  later.call(`remind/${id}`, (start - REMINDER_MINUTES) * MINUTE_US, "remind", { id });
}

function remind({ id }) {
  events.emit("reminder", bookings.get(id));
}

function cancel({ id }) {
  const booking = bookings.get(id);
  ensure(booking, `booking ${id}: does not exist`, "missing");
  const may = booking.member === caller() || people.hasRole("admin");
  ensure(may, `booking ${id}: is somebody else's`, "forbidden");
  ensure(booking.paid, `booking ${id}: is being charged; try again soon`, "unpaid");
  bookings.delete(id);
  later.cancel(`remind/${id}`);
}

function mine({ after }) {
  return bookings.page({ index: "by_member", equal: [caller()], after, limit: 50 });
}

function day({ start }) {
  return bookings.page({ index: "by_start", from: start, below: start + 24 * 60 }).rows;
}

function take({ item, amount }) {
  ensure(amount > 0 || people.hasRole("admin"), "only admins refill", "forbidden");
  const left = (stock.get(item)?.left ?? 0) - amount;
  ensure(left >= 0, `${item}: is short`, "short");
  return stock.put({ item, left }).left;
}

function caller() {
  const person = people.caller();
  ensure(person, "only people book", "forbidden");
  return person.id;
}
