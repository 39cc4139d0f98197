// The client of extensions, and their mock. The tests of the binary compare the mock with a node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../src/extension/client.js";
import { AlthingError, Extension, fromBase64, log } from "../src/extension/index.js";
import { eventOf } from "../src/extension/life.js";
import { MockHost, OWNER } from "../src/extension/testing/index.js";

const limits = { payload_bytes_max: 512, reply_bytes_max: 512 };

test("only a used-up rate is waited for, and not for ever", () => {
  for (const [kind, times, outcome, pauses] of [
    ["exhausted", 2, 7, [200, 200]],
    ["exhausted", 3, "exhausted", [200, 200]],
    ["unavailable", 1, "unavailable", []],
  ]) {
    const slept = [];
    const call = () => {
      if (slept.length === times) return "7";
      throw new AlthingError({ kind, message: "not now", retry_after_ms: 200 });
    };
    const host = { call, sleep: (ms) => slept.push(ms) };
    let got;
    try {
      got = new Client(host, { limits: { wall_ms_max: 1_000 } }).call("query:a.v1");
    } catch (error) {
      got = error.kind;
    }
    assert.deepEqual([got, slept], [outcome, pauses]);
  }
});

test("a writer between two pieces is a conflict", () => {
  const { client, owner } = new MockHost({ limits });
  owner.putCapsule("/a", "1".repeat(1_000));
  const pieces = client.contentInPieces(client.call("query:vdfs.get_entry.v1", { entry: "/a" }));
  pieces.next();
  owner.putCapsule("/a", "2".repeat(1_000));
  assert.throws(() => pieces.next(), { kind: "conflict" });
});

test("bytes of each size around the limit arrive", () => {
  const host = new MockHost({ limits });
  host.answer("query:ai.ocr.v1", (input) => fromBase64(input.data_base64).length);
  host.owner.putCapsule("/größe", "");
  for (let size = 300; size < 400; size += 1) {
    const data = new Uint8Array(size);
    host.client.writeSidecar("/größe", "s", data);
    assert.deepEqual(host.client.readSidecar("/größe", "s"), data);
    assert.equal(host.client.callWith("query:ai.ocr.v1", {}, data), size);
  }
});

test("the topic of a later node does no harm", () => {
  assert.deepEqual(eventOf("new", "[1]"), { type: "other", topic: "new", payload: [1] });
});

test("an extension hears others at its paths", () => {
  class Ear extends Extension {
    heard = [];
    onEvent({ type, path, writer }) {
      this.heard.push([type, path, writer].join(" ").trim());
    }
    cleanup() {
      log.warn("bye");
    }
  }
  const host = new MockHost({ events: ["/in"] });
  const ear = host.start(Ear);
  for (const key of ["/inn", "/in/a"]) host.owner.call("action:kv.put.v1", { key });
  host.client.call("action:kv.put.v1", { key: "/in/own" });
  host.settle(ear);
  host.stop(ear);
  assert.deepEqual(ear.heard, ["resync", `change /in/a ${OWNER}`]);
  assert.deepEqual(host.calls, [{ operation: "action:kv.put.v1", input: { key: "/in/own" } }]);
  assert.deepEqual(host.logs, [{ level: "warn", text: "bye" }]);
});

test("a call that the mock cannot serve says why", () => {
  const { client, owner } = new MockHost({ limits });
  owner.call("action:kv.put.v1", { key: "/long", value: "x".repeat(600) });
  for (const [operation, input, words] of [
    ["query:http.request.v1", {}, /use MockHost.answer/],
    ["query:kv.get.v1", { key: "/long" }, /limits.reply_bytes_max is 512/],
    ["query:kv.get.v1", { key: "x".repeat(600) }, /limits.payload_bytes_max is 512/],
  ]) {
    assert.throws(() => client.call(operation, input), words);
  }
});

test("an extension that never ends its work fails the test", () => {
  for (const [onEvent, words] of [
    [() => "more", /not done/],
    [() => true, /returned true/],
    [async () => "done", /remove `async`/],
  ]) {
    const host = new MockHost();
    const extension = Object.assign(host.start(class extends Extension {}), { onEvent });
    assert.throws(() => host.settle(extension), words);
  }
});

class Household extends Extension {
  onSchedule({ name, id }) {
    this.client.notify("phone", name, id);
  }

  onReading({ quality }) {
    this.client.demand("heater/power", quality === "good" ? "on" : null);
  }

  onEvent(event) {
    if (event.type !== "resync") this.client.publishMqtt("display", event.topic);
  }
}

test("each kind of event reaches only its own handler", () => {
  const host = new MockHost();
  const household = host.start(Household);
  host.measure("a/b/c", 18);
  host.measure("a/b/c", null);
  host.emitFromContract("prices", "priced");
  host.emit(eventOf("published", '{"topic": "schedule"}'));
  host.settle(household);
  const states = host.demands.map(({ state }) => state);
  assert.deepEqual(states, ["on", null]);
  const payloads = host.mqttMessages.map(({ payload }) => payload);
  assert.deepEqual(payloads, ["program:prices/priced", "schedule"]);
  assert.deepEqual(host.notices, []);
});

test("a denied notice is not recorded, and its firing is delivered again", () => {
  const host = new MockHost();
  const household = host.start(Household);
  host.fire("daily", 7);
  host.deny("action:alarm.*");
  assert.throws(() => host.settle(household), { kind: "denied" });
  host.allow("action:alarm.*");
  host.settle(household);
  assert.deepEqual(host.notices, [{ webhook: "phone", text: "daily", idempotency_key: "daily-7" }]);
});
