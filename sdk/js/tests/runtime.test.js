// The globals that the SDK gives a component, beside those of Node.js.

import assert from "node:assert/strict";
import { test } from "node:test";
import { finished } from "../src/hooks.js";
import { enter } from "../src/host.js";
import * as clone from "../src/runtime/clone.js";
import { console as ours } from "../src/runtime/console.js";
import * as encoding from "../src/runtime/encoding.js";
import { watchPromises } from "../src/runtime/promises.js";
import { crypto, random, useRandomness } from "../src/runtime/random.js";

test("random numbers follow the host's bytes", () => {
  const drawn = (byte) => {
    useRandomness((count) => new Uint8Array(count).fill(byte));
    return [random(), random(), crypto.randomUUID(), ...crypto.getRandomValues(new Uint16Array(1))];
  };
  assert.deepEqual(drawn(1), drawn(1));
  assert.equal(new Set([...drawn(1), ...drawn(2)]).size, 8);
  assert.equal(drawn(0xff)[2], "ffffffff-ffff-4fff-bfff-ffffffffffff");
  assert.throws(() => crypto.getRandomValues(new Float32Array(1)), TypeError);
  assert.throws(() => crypto.getRandomValues(new Uint8Array(65_537)), /the limit is 65536/);
});

test("the console shows values, one line at a time", () => {
  const printed = (...parts) => {
    const lines = [];
    const outer = enter({ log: (_, text) => lines.push(text) });
    ours.log(...parts);
    enter(outer);
    return lines;
  };
  const cycle = { "a b": new Map([[1, 2n]]) };
  cycle.self = cycle;
  assert.deepEqual(printed("item", { name: "milk" }), ['item { name: "milk" }']);
  assert.deepEqual(printed(cycle), ['{ "a b": Map(1) { 1 => 2n }, self: [Circular] }']);
  assert.deepEqual(printed("%s has %d%%\n%o", "it", "5", [null], 1), ["it has 5%", "[ null ] 1"]);
  assert.match(printed(new Uint8Array(102))[0], /^Uint8Array\(102\) .* 0, ... 2 more ]$/);
  assert.match(printed(new RangeError("no")).join("|"), /^RangeError: no\| +at /);
});

test("text is decoded as Node.js decodes it", () => {
  const edges = [
    0x41, 0x80, 0x90, 0xa0, 0xbb, 0xbf, 0xc0, 0xc2, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xff,
  ];
  for (const start of edges.flatMap((a) => edges.flatMap((b) => edges.map((c) => [a, b, c])))) {
    const bytes = Uint8Array.of(...start, 0x80, 0x25);
    const expected = new TextDecoder().decode(bytes);
    const decoder = new encoding.TextDecoder();
    assert.equal(decoder.decode(bytes), expected, start.join());
    const pieces = Array.from(bytes, (byte) =>
      decoder.decode(Uint8Array.of(byte), { stream: true }),
    );
    assert.equal(pieces.join("") + decoder.decode(), expected, start.join());
  }
  const strict = new encoding.TextDecoder("utf8", { fatal: true });
  assert.throws(() => strict.decode(Uint8Array.of(0x41, 0xff)), TypeError);
  assert.throws(() => new encoding.TextDecoder("latin1"), /supports only UTF-8/);
});

test("only whole characters are encoded into a small array", () => {
  for (let size = 0; size < 9; size += 1) {
    const into = (encoder, target = new Uint8Array(size)) => {
      const { read, written } = encoder.encodeInto("aé😀", target);
      return [read, written, target];
    };
    assert.deepEqual(into(new encoding.TextEncoder()), into(new TextEncoder()));
  }
});

test("a clone is what Node.js makes", () => {
  const value = JSON.parse('{"__proto__": [1]}');
  value.all = [
    new Date(5),
    /a/g,
    new Set([{}]),
    new Map([[1, value]]),
    Int16Array.of(1, 2).subarray(1),
  ];
  const copy = clone.structuredClone(value);
  assert.deepEqual(copy, structuredClone(value));
  assert.equal(copy.all[3].get(1), copy);
  assert.throws(() => clone.structuredClone({ run() {} }), { name: "DataCloneError" });
});

test("a promise that a hook leaves behind fails the hook", () => {
  const before = { Promise, queueMicrotask };
  const method = Object.getOwnPropertyDescriptor(Promise.prototype, "then");
  watchPromises();
  try {
    const leaves = (work) => () => finished("hook", () => void work());
    assert.throws(
      leaves(() => Promise.resolve().then(() => {})),
      /remove `async`/,
    );
    assert.throws(
      leaves(() => queueMicrotask(() => {})),
      /remove `async`/,
    );
    const rejected = () => method.value.call(new Promise(() => JSON.parse("{")), null, () => {});
    assert.throws(leaves(rejected), SyntaxError);
    assert.doesNotThrow(leaves(() => new Promise((resolve) => resolve())));
  } finally {
    Object.assign(globalThis, before);
    // biome-ignore lint/suspicious/noThenProperty: puts the method of promises back
    Object.defineProperty(Promise.prototype, "then", method);
  }
});
