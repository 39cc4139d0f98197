// Writes notes, reads one, and follows the changes of all.

import { AlthingError, Node } from "althing-client";

const node = Node.local();

const written = await node.call("action:kv.put.v1", { key: "/notes/first", value: "hello" });
const note = await node.call("query:kv.get.v1", { key: "/notes/first" }, { read: written.modify });
console.log("the note says", note.value);

let lastId = "";
for await (const { id, data } of node.watch({ prefix: "/notes/" }, { from: written.modify })) {
  console.log("changed:", data.key);
  lastId = id;
  break;
}

// A program that keeps the id can stop, and go on later.
await node.call("action:kv.put.v1", { key: "/notes/second", value: "bye" });
for await (const { data } of node.watch({ prefix: "/notes/" }, { lastId })) {
  console.log("then:", data.key);
  break;
}

try {
  await node.call("query:kv.get.v1", { key: "/notes/none" });
} catch (error) {
  if (error instanceof AlthingError) console.log("no such note:", error.kind);
}
