// What a stream does when its connection breaks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AlthingError, Node } from "../src/index.js";
import { type Answer, type Mock, serving } from "./mock.js";

const changed = (id: string, key: string) => `id: ${id}\ndata: {"key": "${key}", "modify": 1}\n\n`;
const error = (kind: string) => `{"error": {"kind": "${kind}", "message": "no"}}`;
const refused = (kind: string) => `event: refused\ndata: ${error(kind)}\n\n`;
const away: Answer = { body: error("unavailable"), status: 503 };

async function keys(mock: Mock, count: number): Promise<(string | undefined)[]> {
  const found = [];
  for await (const { data } of new Node({ url: mock.url, token: "token" }).watch({ prefix: "/" })) {
    found.push(data.key);
    if (found.length === count) break;
  }
  return found;
}

test("it goes on after the last id", async () => {
  const first = `:\n\n${changed("50.0", "/a")}${changed("50.1", "/b")}`;
  await using mock = await serving([{ body: first }, { body: changed("51.0", "/c") }]);
  assert.deepEqual(await keys(mock, 3), ["/a", "/b", "/c"]);
  assert.deepEqual(
    mock.seen.map(({ lastId }) => lastId),
    [undefined, "50.1"],
  );
});

test("a change before the first event is not missed", async () => {
  await using mock = await serving([{ body: ":\n\n" }, { body: changed("42.0", "/a") }]);
  assert.deepEqual(await keys(mock, 1), ["/a"]);
  assert.equal(mock.seen[1]?.path, "/v1/watch?prefix=%2F&from=42");
});

test("a query is followed across connections", async () => {
  const answer = (n: number) => ({ body: `id: 5${n}\ndata: {"query": 0, "output": ${n}}\n\n` });
  await using mock = await serving([answer(1), answer(2)]);
  const node = new Node({ url: mock.url, token: "token" });
  const outputs = [];
  for await (const { data } of node.follow({ program: "shop", method: "left", args: { id: 7 } })) {
    if (outputs.push(data.output) === 2) break;
  }
  assert.deepEqual(outputs, [1, 2]);
  assert.equal(mock.seen[1]?.path, "/v1/follow?program=shop&method=left&args=%7B%22id%22%3A7%7D");
});

test("it waits for a node that stops", async () => {
  const stops = { body: changed("50.0", "/a") + refused("unavailable") };
  await using mock = await serving([stops, away, { body: changed("51.0", "/b") }]);
  assert.deepEqual(await keys(mock, 2), ["/a", "/b"]);
});

test("an error that stays is thrown", async () => {
  await using mock = await serving([{ body: changed("50.0", "/a") + refused("conflict") }]);
  const failed = (error: unknown) => error instanceof AlthingError && error.kind === "conflict";
  await assert.rejects(keys(mock, 2), failed);
});

test("an error at the start is thrown", async () => {
  await using mock = await serving([away]);
  await assert.rejects(keys(mock, 1), AlthingError);
});

test("a signal ends it", async () => {
  await using mock = await serving([{ body: changed("50.0", "/a") }, away, away, away]);
  const stop = new AbortController();
  const node = new Node({ url: mock.url, token: "token" });
  for await (const _ of node.watch({ prefix: "/" }, { signal: stop.signal })) stop.abort();
});
