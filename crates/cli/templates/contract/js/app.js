// A guest book: everybody signs, nobody removes what others wrote.
//
// What is stored:
//   count            how many entries were ever written
//   entry/NUMBER     an entry, as JSON; the number has ten digits, so that keys sort like numbers

import { context, contract, db, ensure, events, fromUtf8, method, text, u32 } from "althing";

/** Characters of an entry. */
const TEXT_CHARS_MAX = 280;
/** Entries on a page. */
const PAGE_MAX = 100;
/** Bytes of an answer that a realm allows. */
const ANSWER_BYTES_MAX = 64 * 1024;

export default contract({
  // What changes the book.
  calls: {
    sign: method({ text }, sign, "Writes an entry; its number."),
    remove: method({ number: u32 }, remove, "Removes an entry. Only its author may."),
  },

  // What only reads it.
  queries: {
    list: method(
      { after: u32.or(0), limit: u32.or(PAGE_MAX) },
      list,
      "Entries in order, after the number `after`: at most `limit`, 100, or as many as fit in 64 KiB.",
    ),
    count: method({}, count, "How many entries were ever written."),
  },
});

function sign({ text }) {
  const trimmed = text.trim();
  const chars = [...trimmed].length;
  ensure(
    chars >= 1 && chars <= TEXT_CHARS_MAX,
    `text: ${chars} characters, wants 1 to ${TEXT_CHARS_MAX}`,
  );
  const number = count() + 1;
  const entry = {
    number,
    // key:HEX, or program:ID when a program signed.
    by: String(context.caller()),
    text: trimmed,
    time_us: context.timestampUs(),
  };
  db.putJson("count", number);
  db.putJson(key(number), entry);
  events.emit("guestbook.signed", entry);
  return number;
}

function remove({ number }) {
  const entry = db.getJson(key(number));
  ensure(entry, `there is no entry ${number}`);
  // Decide with the caller, never with the author: a program that the author called for another
  // purpose could act in the author's name otherwise.
  const caller = String(context.caller());
  ensure(entry.by === caller, `entry ${number} was written by ${entry.by}, not by ${caller}`);
  db.delete(key(number));
  return null;
}

function list({ after, limit }) {
  const range = { after: key(after), limit: Math.min(limit, PAGE_MAX) };
  const entries = [];
  let bytes = "[".length;
  for (const [, value] of db.scan("entry/", range)) {
    bytes += value.length + ",".length;
    if (bytes > ANSWER_BYTES_MAX) break;
    entries.push(JSON.parse(fromUtf8(value)));
  }
  return entries;
}

function count() {
  return db.getJson("count", 0);
}

function key(number) {
  return `entry/${String(number).padStart(10, "0")}`;
}
