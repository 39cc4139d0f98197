// What the client does when a member dies, or is none.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import dns from "node:dns";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { Node } from "../src/index.js";
import { patience } from "../src/liveness.js";
import { type Certified, certified, folderOf } from "./mock.js";
import { answer, begin, fallSilent, hangUp, MockMember, refuse, SECRET, tokenOf } from "./realm.js";

Object.assign(patience, { reach: 1_000, quiet: 50, doubt: 100 });

const IN_DOUBT = { kind: "unavailable", message: /may or may not have happened/ };
const TAKES_KEYS = { takes_idempotency_keys: true };
/** More than the buffers of a connection hold. */
const LARGE_BYTES = 32 << 20;

const query = (node: Node) => node.call("query:realm.status.v1");
const action = (node: Node) => node.call("action:kv.put.v1", { key: "/a", value: "b" });
const changed = (id: string) => `id: ${id}\ndata: {}\n\n`;

/** Two members, and a client of them. */
async function realm(context: TestContext) {
  const folder = folderOf(context);
  const { caFile, ...tls } = certified(folder);
  async function start(shown?: Certified): Promise<MockMember> {
    const started = await MockMember.start(shown);
    context.after(() => started.kill());
    return started;
  }
  const [one, two] = [await start(tls), await start(tls)];
  const token = tokenOf(one.url, two.url);
  const client = (token: string, url?: string) =>
    url === undefined ? Node.fromToken(token, { caFile }) : new Node({ url, token, caFile });
  return {
    folder,
    caFile,
    one,
    two,
    token,
    client,
    node: client(token),
    member: () => start(tls),
    plain: () => start(),
    stranger: () => start(certified(folder, "stranger")),
  };
}

async function ids(stream: AsyncIterable<{ id: string }>, count: number): Promise<string[]> {
  const found = [];
  for await (const { id } of stream) {
    if (found.push(id) === count) break;
  }
  return found;
}

test("an action passes members that are dead at the start", async (context) => {
  const { one, two, member, client } = await realm(context);
  const three = await member();
  one.kill();
  two.isSilent = true;
  assert.equal(await action(client(tokenOf(two.url, three.url), one.url)), three.url);
  assert.deepEqual(two.asked, []);
});

test("a query is repeated, and the client stays there", async (context) => {
  const { one, token, member, client } = await realm(context);
  for (const fault of [hangUp, fallSilent, refuse("unavailable")]) {
    const first = await member();
    first.serve = fault;
    const node = client(token, first.url);
    assert.deepEqual([await query(node), await query(node)], [one.url, one.url]);
    assert.equal(first.asked.length, 1);
  }
});

test("a refusal is final", async (context) => {
  const { one, two, node } = await realm(context);
  one.serve = refuse("not-found");
  await assert.rejects(query(node), { kind: "not-found" });
  assert.deepEqual(two.asked, []);
});

test("an action that may have arrived is not repeated", async (context) => {
  const { one, two, node } = await realm(context);
  one.serve = fallSilent;
  await assert.rejects(action(node), IN_DOUBT);
  assert.deepEqual(two.asked, []);
  assert.equal(await action(node), two.url);
});

test("an error in doubt keeps its details", async (context) => {
  const { one, node } = await realm(context);
  one.serve = refuse("unavailable");
  await assert.rejects(action(node), { ...IN_DOUBT, code: "why", retryAfterMs: 7 });
});

test("an action in doubt is repeated, and its key stays", async (context) => {
  const { one, two, node } = await realm(context);
  one.identity = two.identity = TAKES_KEYS;
  const steps = [refuse("exhausted"), answer("7"), answer("8")];
  one.serve = hangUp;
  two.serve = (...args) => steps.shift()?.(...args);
  assert.equal(await action(node), 7);
  const keys = new Set([...one.keys, ...two.keys].map(([key]) => key));
  assert.ok(keys.size === 1 && !keys.has(undefined));
  await action(node);
  assert.equal(two.keys.at(-1)?.[1], "");
});

test("many calls are repeated if one is in doubt", async (context) => {
  const { one, two, node } = await realm(context);
  one.identity = two.identity = TAKES_KEYS;
  const doubt = { error: { kind: "unavailable", message: "no leader" } };
  one.serve = answer(JSON.stringify([{ output: 1 }, doubt]));
  two.serve = answer(JSON.stringify([{ output: 1 }, { output: 2 }]));
  assert.deepEqual(await node.callAll("action:kv.put.v1", [{}, {}]), [1, 2]);
  assert.ok(one.keys[0]?.[0] && one.keys[0][0] === two.keys[0]?.[0]);
});

test("the next action releases an answered key", async (context) => {
  const member = await (await realm(context)).plain();
  member.identity = TAKES_KEYS;
  const node = new Node({ url: member.url, token: SECRET });
  await action(node);
  await action(node);
  const [first, second] = member.keys;
  assert.equal(second?.[1], first?.[0]);
  assert.notEqual(second?.[0], first?.[0]);
});

test("an action of one node has no key, and is not repeated", async (context) => {
  const { one, two, node } = await realm(context);
  one.identity = two.identity = TAKES_KEYS;
  one.serve = hangUp;
  await assert.rejects(node.call("action:http.request.v1", { url: one.url }), IN_DOUBT);
  assert.deepEqual([one.keys, two.keys], [[[undefined, undefined]], []]);
});

test("a member that ignores keys gets no repeat", async (context) => {
  const { one, two, token, caFile } = await realm(context);
  one.identity = TAKES_KEYS;
  one.serve = () => one.kill();
  await assert.rejects(action(Node.fromToken(token, { caFile, timeoutMs: 1_000 })), IN_DOUBT);
  assert.deepEqual(two.asked, []);
});

test("a contract's refusal has its code", async (context) => {
  const { one, node } = await realm(context);
  const error = { kind: "guest-failed", message: "no", refusal: { code: "taken", data: [7] } };
  one.serve = (response) => response.writeHead(422).end(JSON.stringify({ error }));
  await assert.rejects(action(node), error);
});

test("no action goes to a machine that died a while ago", async (context) => {
  const { one, two, node } = await realm(context);
  assert.equal(await action(node), one.url);
  one.isSilent = true;
  const { fresh } = patience;
  context.after(() => Object.assign(patience, { fresh }));
  patience.fresh = 0;
  assert.equal(await action(node), two.url);
  assert.equal(one.asked.length, 1);
});

test("a slow member is asked at its address, and not cut off", async (context) => {
  const { one, token, client } = await realm(context);
  one.serve = async (response) => {
    context.mock.method(dns, "lookup", () => assert.fail("the name has moved"));
    // These take several times as long as a dead member is given.
    for (let count = 0; count < 8; count++) await once(one.listener, "greeted");
    response.end("true");
  };
  assert.equal(await action(client(token, one.url.replace("127.0.0.1", "localhost"))), true);
});

test("the timeout ends the wait for a living member", async (context) => {
  const { one, token, caFile } = await realm(context);
  one.serve = () => {};
  await assert.rejects(action(Node.fromToken(token, { caFile, timeoutMs: 1_000 })), IN_DOUBT);
});

test("the error names every member", async (context) => {
  const { one, stranger, client } = await realm(context);
  const { url } = await stranger();
  one.kill();
  const message = new RegExp(`${one.url}.*${url}.*caFile$`);
  await assert.rejects(action(client(tokenOf(one.url, url))), { kind: "unavailable", message });
});

test("neither a stranger nor another realm gets the token", async (context) => {
  const { one, two, token, stranger, client } = await realm(context);
  const other = await stranger();
  one.identity = { realm: "00" };
  assert.equal(await action(client(token, other.url)), two.url);
  assert.deepEqual([other.asked, one.asked], [[], []]);
});

test("without the authority nobody gets it", async (context) => {
  const { one, two, token } = await realm(context);
  await assert.rejects(query(Node.fromToken(token)), { kind: "denied" });
  assert.deepEqual([one.asked, two.asked], [[], []]);
});

test("members that joined or left are learned", async (context) => {
  const { one, two, node, member, plain } = await realm(context);
  const [later, unencrypted] = [await member(), await plain()];
  const urls = [unencrypted.url, 7, "https://a:99999", one.url, later.url];
  one.identity = { members: [null, ...urls.map((url) => ({ url }))] };
  await query(node);
  one.kill();
  assert.equal(await query(node), later.url);
  assert.deepEqual([unencrypted.asked, two.asked], [[], []]);
});

test("nothing is learned over plain HTTP", async (context) => {
  const { one, two, plain, client } = await realm(context);
  const local = await plain();
  local.identity = { members: [{ url: one.url }] };
  const node = client(tokenOf(two.url), local.url);
  assert.equal(await query(node), local.url);
  local.kill();
  assert.equal(await query(node), two.url);
  assert.equal(await action(client(tokenOf(two.url), local.url)), two.url);
});

test("a token without members stays at its node", async (context) => {
  const { one, two, token, client } = await realm(context);
  one.identity = { members: [{ url: two.url }] };
  const tails = ["", ".", ".?", ".é", ".AAAAAAAAAAAA", "._____________w"];
  const cut = [...tails.map((tail) => SECRET + tail), token.slice(0, -20)];
  const tokens = [...cut, tokenOf(), tokenOf("a/b")];
  const nodes = tokens.map((each) => client(each, one.url));
  const refusal = { kind: "invalid", message: /only on loopback/ };
  for (const each of tokens) assert.throws(() => Node.fromToken(each), refusal);
  for (const node of nodes) assert.equal(await query(node), one.url);
  one.kill();
  for (const node of nodes) await assert.rejects(query(node), { kind: "unavailable" });
});

test("a stream goes on after the last whole event", async (context) => {
  const { one, two, node } = await realm(context);
  one.serve = begin(changed("50.0") + changed("50.1").slice(0, -1), fallSilent);
  two.serve = answer(changed("50.1"));
  assert.deepEqual(await ids(node.watch({ prefix: "/" }), 2), ["50.0", "50.1"]);
  assert.equal(two.asked[0]?.lastId, "50.0");
});

test("a stream keeps its beginning", async (context) => {
  const { one, two, node } = await realm(context);
  one.serve = begin(":\n\n", () => one.kill());
  two.serve = answer(changed("42.0"));
  assert.deepEqual(await ids(node.events(), 1), ["42.0"]);
  assert.equal(two.asked[0]?.path, "/v1/events?from=42");
});

test("a stream starts at a member that has the entries", async (context) => {
  const { one, two, token, member, client } = await realm(context);
  const dead = await member();
  dead.kill();
  one.serve = refuse("not-found");
  two.serve = answer(changed("42.0"));
  assert.deepEqual(await ids(client(token, dead.url).events(), 1), ["42.0"]);
});

test("a stranger does not end the wait for a member", async (context) => {
  const { one, stranger, client } = await realm(context);
  const steps = [answer(changed("50.0")), refuse("unavailable"), answer(changed("51.0"))];
  one.serve = (response) => steps.shift()?.(response, one);
  const node = client(tokenOf((await stranger()).url, one.url));
  assert.deepEqual(await ids(node.events(), 2), ["50.0", "51.0"]);
});

test("a download starts again unless its target keeps a part", async (context) => {
  const { one, two, node, token, client, folder } = await realm(context);
  one.serve = begin("half", () => {});
  two.serve = answer("whole");
  const target = new PassThrough().once("data", () => {
    one.isSilent = true;
  });
  await assert.rejects(client(token).getFile("/a", target), { kind: "unavailable" });
  assert.deepEqual(two.asked, []);
  one.isSilent = false;
  one.serve = begin("half", hangUp);
  assert.equal((await node.getFile("/a", join(folder, "copy"))).size, 5);
  assert.equal(readFileSync(join(folder, "copy"), "utf8"), "whole");
});

test("a download that has no byte yet starts again", async (context) => {
  const { one, two, node } = await realm(context);
  one.serve = hangUp;
  two.serve = answer("whole");
  const target = new PassThrough();
  await node.getFile("/a", target);
  assert.equal(await text(target), "whole");
});

test("an upload that broke off starts again", async (context) => {
  const { one, two, node, folder } = await realm(context);
  const data = randomBytes(LARGE_BYTES);
  writeFileSync(join(folder, "large"), data);
  one.serve = fallSilent;
  two.serve = async (response) => response.end(String(data.equals(await buffer(response.req))));
  assert.equal(await node.putFile("/a", join(folder, "large")), true);
});

test("an upload whose source is used up fails", async (context) => {
  const { one, two, node } = await realm(context);
  one.serve = (response) => response.req.once("data", () => response.destroy());
  const source = new PassThrough();
  source.write("half");
  await assert.rejects(node.putFile("/a", source), { kind: "unavailable", message: /^[^;]*$/ });
  assert.deepEqual(two.asked, []);
});

test("an upload that left in full is in doubt", async (context) => {
  const { one, two, token, client } = await realm(context);
  one.serve = (response) => response.req.resume().once("end", () => response.destroy());
  for (const source of [new Blob(["small"]), new Blob([]), new Blob(["small"]).stream()]) {
    await assert.rejects(client(token).putFile("/a", source), IN_DOUBT);
  }
  assert.deepEqual(two.asked, []);
});
