// Files, with the node of $ALTHING_DATA and with a server that breaks off.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { AlthingError, Node } from "../src/index.js";
import { folderOf, serving } from "./mock.js";

const NAMES = [
  "a b",
  "100%",
  "%2e%2e/%41",
  "#1",
  "why?raw=true",
  "a+b&c",
  "Größe/写真 📷",
  "a//b",
  "a\\b",
];

const failsAs = (kind: string) => (error: unknown) =>
  error instanceof AlthingError && error.kind === kind;

async function content(node: Node, path: string): Promise<string> {
  const target = new PassThrough();
  const [, said] = await Promise.all([node.getFile(path, target), text(target)]);
  return said;
}

async function* endless(): AsyncGenerator<Buffer> {
  const piece = Buffer.alloc(1 << 16);
  while (true) yield piece;
}

test("the example of files", (context) => {
  const cwd = folderOf(context);
  fs.writeFileSync(join(cwd, "photo.jpg"), "a photo");
  const example = fileURLToPath(new URL("../examples/files.js", import.meta.url));
  const printed = execFileSync(process.execPath, [example], { cwd, encoding: "utf8" });
  assert.equal(printed, "image/jpeg 7\n");
  assert.equal(fs.readFileSync(join(cwd, "copy.jpg"), "utf8"), "a photo");
});

test("any name arrives as it is", async () => {
  const [node, prefix] = [Node.local(), "/typescript/names/"];
  for (const name of NAMES) {
    await node.putFile(prefix + name, new Blob([name]));
    assert.equal(await content(node, prefix + name), name);
  }
  const { capsules } = await node.call("query:capsule.list.v1", { prefix, recursive: true });
  assert.deepEqual(capsules.map(({ path }) => path.slice(prefix.length)).sort(), NAMES.toSorted());
});

test("each kind of source arrives whole, also an empty one", async (context) => {
  const [node, folder] = [Node.local(), folderOf(context)];
  const [file, copy] = [join(folder, "file"), join(folder, "copy")];
  for (const data of [randomBytes(3_000_001), Buffer.alloc(0)]) {
    fs.writeFileSync(file, data);
    const blob = new Blob([data]);
    for (const source of [file, blob, blob.stream(), fs.createReadStream(file)]) {
      await node.putFile("/typescript/source", source, { contentType: "text/csv" });
      const fetched = await node.getFile("/typescript/source", copy);
      assert.deepEqual(fetched, { contentType: "text/csv", size: data.length });
      assert.ok(fs.readFileSync(copy).equals(data));
    }
  }
});

test("a Blob brings its type", async () => {
  await Node.local().putFile("/typescript/blob", new Blob(["a"], { type: "image/png" }));
  const { contentType } = await Node.local().getFile("/typescript/blob", new PassThrough());
  assert.equal(contentType, "image/png");
});

test("a refusal ends an upload and keeps its kind", async () => {
  await assert.rejects(Node.local().putFile("/typescript/a\nb", endless()), failsAs("invalid"));
  const url = fs.readFileSync(join(process.env.ALTHING_DATA ?? "", "address"), "utf8").trim();
  const stranger = new Node({ url, token: "wrong" });
  await assert.rejects(stranger.putFile("/typescript/a", endless()), failsAs("denied"));
});

test("a source that fails stores nothing", async (context) => {
  const [node, folder] = [Node.local(), folderOf(context)];
  async function* half() {
    // More than the buffers hold, so that the node has the first bytes when the source fails.
    for (let piece = 0; piece < 16; piece++) yield randomBytes(1 << 16);
    throw new Error("bad sector");
  }
  await assert.rejects(node.putFile("/typescript/half", half()), { message: "bad sector" });
  const none = join(folder, "none");
  await assert.rejects(node.putFile("/typescript/half", none), { code: "ENOENT" });
  await assert.rejects(node.putFile("/typescript/half", fs.createReadStream(none)), {
    code: "ENOENT",
  });
  await assert.rejects(node.getFile("/typescript/half", none), failsAs("not-found"));
  assert.deepEqual(fs.readdirSync(folder), []);
});

test("a target keeps its mode and its link", async (context) => {
  const [node, folder] = [Node.local(), folderOf(context)];
  const [secret, link] = [join(folder, "secret"), join(folder, "link")];
  fs.writeFileSync(secret, "old", { mode: 0o600 });
  fs.symlinkSync(secret, link);
  await node.putFile("/typescript/secret", new Blob(["new"]));
  await node.getFile("/typescript/secret", link);
  assert.equal(fs.readFileSync(secret, "utf8"), "new");
  assert.equal(fs.statSync(secret).mode & 0o777, 0o600);
});

test("bad input is refused before any request", async () => {
  await using mock = await serving([]);
  const [node, blob] = [new Node({ url: mock.url, token: "token" }), new Blob([])];
  for (const path of ["/a/../b", "/a/./b", "/a/..", "a", "", "/", "/\ud800"]) {
    await assert.rejects(node.putFile(path, blob), failsAs("invalid"));
    await assert.rejects(node.getFile(path, new PassThrough()), failsAs("invalid"));
  }
  await assert.rejects(
    node.putFile("/a", blob, { contentType: "a/b\r\nc: d" }),
    failsAs("invalid"),
  );
  assert.deepEqual(mock.seen, []);
});

test("a refusal before the body closes the source", async () => {
  const body = JSON.stringify({ error: { kind: "exhausted", message: "the disk is full" } });
  await using mock = await serving([{ body, status: 429 }]);
  const source = Readable.from(endless());
  const closed = new Promise((resolve) => source.once("close", resolve));
  const put = new Node({ url: mock.url, token: "token" }).putFile("/a", source, { raw: true });
  await assert.rejects(put, failsAs("exhausted"));
  await closed;
  assert.equal(mock.seen[0]?.path, "/v1/capsules/a?raw=true");
});

test("a download that breaks off leaves no trace", async (context) => {
  const folder = folderOf(context);
  fs.writeFileSync(join(folder, "old"), "old");
  for (const headers of [{ "content-length": "8" }, { "transfer-encoding": "chunked" }]) {
    const answer = { body: "half", headers, breaksOff: true };
    await using mock = await serving([answer, answer, answer]);
    const node = new Node({ url: mock.url, token: "token" });
    for (const target of [join(folder, "old"), join(folder, "new"), new PassThrough()]) {
      await assert.rejects(node.getFile("/a", target), failsAs("unavailable"));
    }
    assert.deepEqual(fs.readdirSync(folder), ["old"]);
    assert.equal(fs.readFileSync(join(folder, "old"), "utf8"), "old");
  }
});
