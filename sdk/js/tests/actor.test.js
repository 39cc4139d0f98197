import assert from "node:assert/strict";
import { test } from "node:test";
import { actor, ensure, event, kv, map, object, send, u32 } from "althing/actor";
import { Stage } from "althing/actor/testing";
import { describe } from "../src/actor/actor.js";

/** A stage with the actor `one`, whose state starts as `{ n: 0 }`. */
function staged(definition) {
  const stage = new Stage();
  stage.spawn("one", actor({ init: () => ({ n: 0 }), handle: (_, state) => state, ...definition }));
  return stage;
}

function refuses(definition, reason) {
  const stage = staged(definition);
  assert.throws(() => stage.send("one", 1), reason);
  assert.deepEqual([stage.state("one"), stage.sent], [{ n: 0 }, []]);
}

test("a wrong definition fails at once", () => {
  const [init, handle] = [() => 0, () => 0];
  assert.throws(() => actor({ init }), /`handle` must be a function/);
  assert.throws(() => actor({ init, handle, stat: u32 }), /unknown field `stat`/);
  assert.throws(() => actor({ init, handle, state: { n: u32 } }), /`state` must be a type/);
});

test("the description has the schemas", () => {
  const made = actor({ message: u32.max(5), init: () => 0, handle: () => 0 });
  const expected = { message: { type: "integer", minimum: 0, maximum: 5 }, state: {} };
  assert.deepEqual(JSON.parse(describe(made)), expected);
});

test("a forgotten return does not erase the state", () => {
  refuses({ handle() {} }, /handle: returned nothing; end it with `return state`/);
  assert.throws(() => staged({ init() {} }), /init: returned nothing/);
  assert.equal(staged({ handle: () => null }).send("one", 1), null);
});

test("no hook may be async", () => {
  const later = async () => ({ n: 1 });
  refuses({ handle: later }, /remove `async`/);
  refuses({ messageContract: later }, /remove `async`/);
  refuses({ handle: () => ({ n: later() }) }, /remove `async`/);
  assert.throws(() => staged({ init: later }), /remove `async`/);
  assert.throws(() => staged({ stateContract: later }), /remove `async`/);
  const next = actor({ init: later, handle: later, migrate: later });
  assert.throws(() => staged({}).migrate("one", next, "1"), /remove `async`/);
});

test("there is no clock and no randomness, but dates work", () => {
  for (const handle of [
    () => Date.now(),
    () => new Date(),
    () => Date(),
    () => performance.now(),
  ]) {
    refuses({ handle }, /put the time into the message/);
  }
  refuses({ handle: () => Math.random() }, /put the random value into the message/);
  const stage = staged({ handle: (ms) => new Date(ms) });
  assert.equal(stage.send("one", 86_400_000), "1970-01-02T00:00:00.000Z");
  assert.ok(Date.now() > 0 && Math.random() < 1 && new Date().constructor === Date);
});

test("contracts refuse with a reason", () => {
  const violation = (message) => ({ kind: "contract-violation", message });
  refuses({ message: u32.min(2) }, violation(/refused the message: 1, expected at least 2/));
  refuses({ messageContract: () => false }, violation(/messageContract returned false/));
  refuses({ messageContract: () => "no" }, violation(/return true, false or nothing/));
  const handle = () => {
    send("other", 1);
    return { n: 1 };
  };
  refuses({ handle, stateContract: ({ n }) => ensure(n === 0, "too many") }, violation(/too many/));
});

test("a state must be JSON that a realm takes", () => {
  refuses({ handle: () => Number.NaN }, /JSON has no NaN/);
  refuses({ handle: () => 2n ** 53n + 1n }, /write it as a string/);
  refuses({ handle: () => "😀".slice(1) }, /half of a surrogate pair/);
  refuses({ handle: () => "x".repeat(512 << 10) }, /the limit is 524288/);
  refuses({ handle: () => JSON.parse("[".repeat(65) + "]".repeat(65)) }, /64 levels/);
});

test("a map in a state is stored as an object", () => {
  const stage = staged({ state: map(u32), handle: (name, state) => state.set(name, state.size) });
  assert.deepEqual(stage.send("one", "m"), { m: 1, n: 0 });
});

test("sent messages are delivered, or become letters", () => {
  const stage = staged({
    handle(messages, state) {
      for (const [to, message] of messages) send(to, message);
      return state;
    },
  });
  stage.spawn("sum", actor({ message: u32, init: () => 0, handle: (by, sum) => sum + by }));
  stage.send("one", [
    ["sum", 2],
    ["nobody", 1],
    ["sum", "x"],
    ["sum", 3],
  ]);
  assert.equal(stage.state("sum"), 5);
  assert.deepEqual(
    stage.letters.map(({ to }) => to),
    ["nobody", "sum"],
  );
  assert.throws(() => stage.send("one", Array(65).fill(["sum", 1])), { kind: "exhausted" });
  assert.throws(() => stage.send("one", [["a b", 1]]), /is not an actor id/);
  refuses({ messageContract: () => send("sum", 1) }, /only `handle` may send/);
});

test("a chain of messages ends", () => {
  const stage = staged({
    handle(_, { n }) {
      send("one", 1);
      return { n: n + 1 };
    },
  });
  stage.send("one", 1);
  assert.match(stage.letters[0].reason, /more than 1024 messages/);
});

test("a migration gets the old state, and its result must fit", () => {
  const next = (migrate) =>
    actor({ state: object({ count: u32 }), init: () => 0, handle: () => 0, migrate });
  const stage = staged({});
  assert.throws(() => stage.migrate("one", next(undefined), "1"), /unknown field `n`/);
  const migrate = ({ n }, from) => ({ count: n + Number(from) });
  assert.deepEqual(stage.migrate("one", next(migrate), "7"), { count: 7 });
});

test("an event says what became of a key", () => {
  const change = (fields) =>
    kv(event.decode({ event: { program: "sys", topic: "kv", index: 1, ...fields } }).event);
  const key = "/a";
  assert.deepEqual(change({ data: { key, value: "" } }), { kind: "written", key, value: "" });
  assert.deepEqual(change({ data: { key, value_base64: "/w==" } }).value, Uint8Array.of(0xff));
  assert.deepEqual(change({ data: { key, value: null } }), { kind: "deleted", key });
  assert.deepEqual(change({ data: { key }, truncated: true }), { kind: "too-long", key });
  assert.equal(change({ data: { key_base64: "!", value: "" } }), null);
  assert.equal(change({ topic: "other", data: { key, value: "" } }), null);
});
