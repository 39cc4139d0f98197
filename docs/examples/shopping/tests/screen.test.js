import assert from "node:assert/strict";
import { test } from "node:test";
import { MockHost } from "althing/extension/testing";
import Shopping from "../app.js";
import { readItems } from "../list.js";

test("two people keep their items, and a retry adds none", () => {
  const host = new MockHost();
  host.request(Shopping, "PUT", "/items/b", { visitor: "ann", body: "milk" });
  host.request(Shopping, "PUT", "/items/a", { visitor: "bob", body: "milk" });
  host.request(Shopping, "PUT", "/items/b", { visitor: "ann", body: "milk" });
  assert.deepEqual(host.request(Shopping, "GET", "/items").json(), {
    visitor: "owner",
    items: [
      { id: "b", name: "milk", by: "ann" },
      { id: "a", name: "milk", by: "bob" },
    ],
  });
});

test("an item that was not stored is not acknowledged", () => {
  const host = new MockHost();
  assert.equal(host.request(Shopping, "PUT", "/items/a", { body: " " }).status, 400);
  host.deny("action:*");
  assert.throws(() => host.request(Shopping, "PUT", "/items/a", { body: "tea" }), { kind: "denied" });
});

test("ticking off removes one item of a long list", () => {
  const host = new MockHost();
  for (let size = 0; size < 150; size += 1) {
    host.owner.call("action:kv.put.v1", { key: `/shopping/screw ${size}`, value: "2" });
  }
  host.request(Shopping, "DELETE", "/items/screw%200");
  const items = readItems(host.owner);
  assert.equal(items.length, 149);
  assert.equal(items[0].name, "screw 1 (2)");
});
