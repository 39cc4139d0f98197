// Calls to the node of $ALTHING_DATA, and to what is no node.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { AlthingError, CallsFailed, Node } from "../src/index.js";
import { certified, folderOf, serving } from "./mock.js";

const failsAs = (kind: string) => (error: unknown) =>
  error instanceof AlthingError && error.kind === kind;
const status = (node: Node) => node.call("query:realm.status.v1");

test("the example", () => {
  const example = fileURLToPath(new URL("../examples/notes.js", import.meta.url));
  const printed = execFileSync(process.execPath, [example], { encoding: "utf8" });
  const expected =
    "the note says hello\nchanged: /notes/first\nthen: /notes/second\nno such note: not-found\n";
  assert.equal(printed, expected);
});

test("each freshness is understood", async () => {
  for (const read of ["local", "linearizable", 1] as const) {
    const { name } = await Node.local().call("query:realm.status.v1", {}, { read });
    assert.equal(name, "home");
  }
});

test("an error has its kind", async () => {
  const both = { key: "/a", key_base64: "YQ==" };
  await assert.rejects(Node.local().call("query:kv.get.v1", both), failsAs("invalid"));
});

test("each of many calls has its result", async () => {
  const node = Node.local();
  const puts = Array.from({ length: 600 }, (_, at) => ({ key: `/all/${at}`, value: `${at}` }));
  assert.equal((await node.callAll("action:kv.put.v1", puts)).length, 600);
  const read = node.callAll("query:kv.get.v1", [{ key: "/all/255" }, { key: "/all/none" }]);
  const failure = await read.catch((error) => error);
  assert(failure instanceof CallsFailed && failure.kind === "not-found");
  assert.partialDeepStrictEqual(failure.results[0], { value: "255" });
  assert.match(failure.message, /1 of 2 calls failed, first that of input 1/);
});

test("nobody listens", async () => {
  const mock = await serving([]);
  await mock[Symbol.asyncDispose]();
  await assert.rejects(status(new Node({ url: mock.url, token: "token" })), failsAs("unavailable"));
});

test("an answer that is not of a node", async () => {
  await using mock = await serving([{ body: "<html>", status: 502 }, { body: '{"name": "ho' }]);
  const node = new Node({ url: mock.url, token: "token" });
  await assert.rejects(status(node), /502/);
  await assert.rejects(status(node), failsAs("unavailable"));
});

test("only the named certificate is trusted", async (context) => {
  const { caFile, ...tls } = certified(folderOf(context));
  await using mock = await serving([{ body: "{}" }], tls);
  await assert.rejects(status(new Node({ url: mock.url, token: "token" })), failsAs("denied"));
  assert.deepEqual(mock.seen, []);
  assert.deepEqual(await status(new Node({ url: mock.url, token: "token", caFile })), {});
});
