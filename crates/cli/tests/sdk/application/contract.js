import { contract, db, ensure, method, text } from "althing";
import * as people from "althing/people";
import { table } from "althing/tables";

const VERSION = 1;

const notes = table("notes", { columns: { id: "integer", text: "text", by: "text" }, key: "id" });
const all = () => notes.page().rows;
const caller = () => people.caller().id;

export default contract({
  tables: [notes],
  calls: {
    add: method({ text }, ({ text }) => {
      ensure(text !== "", "say something", "empty");
      return notes.insert({ text, by: caller() }).id;
    }),
    turn: method({}, () => db.putJson("page", db.getJson("page", 0) + 1)),
  },
  queries: {
    count: method({}, () => all().length),
    mine: method({}, () => all().flatMap((note) => (note.by === caller() ? [note.text] : []))),
    page: method({}, () => String(db.getJson("page", 0)).padEnd(60_000)),
    endless: method({}, () => {
      for (;;);
    }),
    version: method({}, () => VERSION),
  },
  // migrate
});
