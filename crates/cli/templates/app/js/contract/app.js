import { contract, ensure, method, text, u32 } from "althing";
import * as people from "althing/people";
import { table } from "althing/tables";

const ITEMS_MAX = 100;

const items = table("items", { columns: { id: "integer", text: "text", by: "text" }, key: "id" });

export default contract({
  tables: [items],
  calls: {
    add: method({ text: text.min(1).max(200) }, add, "Adds an item, and gives its id."),
    finish: method({ id: u32 }, ({ id }) => items.delete(id), "Takes an item off the list."),
  },
  queries: {
    open: method({}, open, "What is left to do."),
  },
});

function add({ text }) {
  ensure(open().length < ITEMS_MAX, "The list is full; finish something first.", "full");
  return items.insert({ text, by: people.caller()?.name ?? "a program" }).id;
}

function open() {
  return items.page({ limit: ITEMS_MAX }).rows;
}
