// The template, and a tour of the SDK. The tour runs on the mock and on a node, so the two agree.

import { log, optional, textOf, toBase64 } from "althing/extension";
import Counter from "./counter.js";
import Board from "./pinboard.js";

export default class Tourist extends Counter {
  onRequest(request) {
    return new Board(this.client).onRequest(request);
  }

  onEvent(event) {
    const { client } = this;
    if (event.path === "/notes/tour") {
      tour(client);
      console.log("the tour is over");
    } else if (event.path === "/notes/defect") {
      log.info(event.nothing.at.all);
    } else if (event.path === "/notes/hurry") {
      for (let left = client.config.limits.calls_per_minute; left >= 0; left -= 1) {
        client.call("query:kv.get.v1", { key: "/notes/hurry" });
      }
      log.info("the calls are over");
    } else if (event.type === "published") {
      log.info(`heard ${event.payload.word} at ${event.topic}`);
    } else {
      return super.onEvent(event);
    }
  }
}

function same(got, wanted) {
  const [a, b] = [JSON.stringify(got), JSON.stringify(wanted)];
  if (a !== b) throw new Error(`got ${a}, wanted ${b}`);
}

function kindOf(call) {
  try {
    call();
  } catch (error) {
    return error.kind;
  }
}

export function tour(client) {
  const entry = entries(client);
  pages(client);
  largeBytes(client, entry);
  keys(client);
  client.call("action:vdfs.delete_entry.v1", { entry });
  same(optional(() => client.call("query:vdfs.get_entry.v1", { entry })) ?? "gone", "gone");
}

function entries(client) {
  const letter = { name: "To Åda", path: "/tour/a.txt", on_conflict: "rename" };
  const entry = client.call("action:vdfs.create_entry.v1", letter).id;
  same(client.call("action:vdfs.create_entry.v1", letter).path, "/tour/a-2.txt");
  const move = (to) => kindOf(() => client.call("action:vdfs.move_entry.v1", { entry, to }));
  same(move("/tour/a-2.txt"), "conflict");
  for (const fields of [{ city: "Oslo", sent: false }, { sent: null }]) {
    client.call("action:vdfs.update_metadata.v1", { entry, namespace: "post", fields });
  }
  client.writeSidecar(entry, "stamp", "red");
  same(move("/tour/sent/a.txt"), undefined);
  const moved = client.call("query:vdfs.get_entry.v1", { entry: "/tour/sent/a.txt" });
  same([moved.id, moved.name, moved.entry_type], [entry, "To Åda", "file"]);
  same(moved.metadata, { post: { city: "Oslo" } });
  same(textOf(client.readSidecar(entry, "stamp", `extension:${client.config.name}`)), "red");
  const ofOther = () => client.readSidecar(entry, "stamp", "extension:other");
  const stale = { entry, name: "stamp", if_revision: moved.revision - 1 };
  const writeStale = () => client.call("action:vdfs.write_sidecar.v1", stale);
  same([kindOf(ofOther), kindOf(writeStale)], ["not-found", "conflict"]);
  return entry;
}

function pages(client) {
  const paths = ({ entries }) => entries.map(({ path }) => path);
  const first = client.call("query:vdfs.list_entries.v1", { path: "/tour", limit: 1 });
  same(paths(first), ["/tour/a-2.txt"]);
  const second = client.call("query:vdfs.list_entries.v1", { path: "/tour", after: first.next });
  same([second.entries, second.folders, second.next], [[], ["/tour/sent/"], null]);
  for (const search of [{ text: "OSLO" }, { metadata: { post: { city: "Oslo" } } }]) {
    const found = client.call("query:vdfs.search.v1", { path: "/tour", ...search });
    same(paths(found), ["/tour/sent/a.txt"]);
  }
}

function largeBytes(client, entry) {
  const data = new Uint8Array(2 * client.config.limits.payload_bytes_max).map((_, at) => at % 251);
  const sameBytes = (got, wanted) => same(toBase64(got), toBase64(wanted));
  client.writeSidecar(entry, "scan", data);
  for (const content of [data, ""]) {
    client.putCapsule("/tour/sent/a.txt", content);
    sameBytes(client.content(client.call("query:vdfs.get_entry.v1", { entry })), content);
  }
  sameBytes(client.readSidecar(entry, "scan"), data);
  const [scan, stamp] = client.call("query:vdfs.list_sidecars.v1", { entry }).sidecars;
  same([scan.size, stamp.size], [data.length, 3]);
  const made = client.callWith("action:vdfs.create_entry.v1", { path: "/tour/large" }, data);
  sameBytes(client.readCapsule(made.path), data);
}

function keys(client) {
  const key = "/tour/key";
  const put = client.call("action:kv.put.v1", { key, value_base64: "/w==" });
  const entry = client.call("query:vdfs.get_entry.v1", { entry: key });
  same([entry.name, entry.entry_type, entry.revision], ["key", "value", put.modify]);
  same([...client.content(entry)], [255]);
  const page = client.call("query:kv.list.v1", { prefix: key });
  same([page.items.length, page.more, kindOf(() => client.readCapsule(key))], [1, false, "not-found"]);
  const { existed } = client.call("action:kv.delete.v1", { key });
  same([existed, kindOf(() => client.content(entry))], [true, "not-found"]);
}
