// The extension against a mock host. These tests need no node of Althing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { textOf } from "althing/extension";
import { MockHost } from "althing/extension/testing";
import Counter, { SIDECAR } from "../app.js";

/** @type {(host: MockHost, path: string) => string} */
const counted = (host, path) => textOf(host.client.readSidecar(path, SIDECAR));

test("notes from before the install are counted", () => {
  const host = new MockHost({ settings: { letters_min: "3" } });
  for (let number = 10; number < 35; number += 1) {
    host.owner.putCapsule(`/notes/${number}`, "a loaf of bread");
  }
  host.settle(host.start(Counter));
  assert.equal(counted(host, "/notes/34"), "2\n");
});

test("a picture or a deleted note holds up no other note", () => {
  const host = new MockHost();
  const counter = host.start(Counter);
  host.settle(counter);
  host.owner.putCapsule("/notes/gone", "short-lived");
  host.owner.call("action:vdfs.delete_entry.v1", { entry: "/notes/gone" });
  host.owner.putCapsule("/notes/cat.jpg", new Uint8Array([0xff, 0xd8]));
  host.owner.putCapsule("/notes/list", "- milk\n- eggs\n");
  host.settle(counter);
  assert.equal(counted(host, "/notes/cat.jpg"), "not counted\n");
  assert.equal(counted(host, "/notes/list"), "2\n");
});

test("the work waits for the grant", () => {
  const host = new MockHost();
  const counter = host.start(Counter);
  host.owner.putCapsule("/notes/a", "one two three");
  host.deny("action:*");
  assert.throws(() => host.settle(counter), { kind: "denied" });
  host.allow("action:*");
  host.settle(counter);
  assert.equal(counted(host, "/notes/a"), "3\n");
});
