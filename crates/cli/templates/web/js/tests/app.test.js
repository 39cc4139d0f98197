// The app against a mock host. These tests need no node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MockHost } from "althing/extension/testing";
import Board from "../app.js";

test("a pinned message names its sender", () => {
  const host = new MockHost();
  host.request(Board, "POST", "/pin", { visitor: "ann", form: { text: "Back soon" } });
  assert.deepEqual(host.request(Board, "GET", "/message").json(), { text: "Back soon", by: "ann" });
});

test("a blank message is refused", () => {
  const host = new MockHost({ settings: { placeholder: "Empty" } });
  assert.equal(host.request(Board, "POST", "/pin", { form: { text: " " } }).status, 400);
  assert.deepEqual(host.request(Board, "GET", "/message").json(), { text: "Empty" });
});
