// The node quotes the command for the shell, and `crates/protocol/src/released/tests.rs` tests that.

import assert from "node:assert/strict";
import { test } from "node:test";
import { hasCause, refusalIn } from "../src/api.ts";

test("a refusal has the cause, the grant and the command that the node sent", () => {
  const grant = { name: "sys/put", command: "althing grant key:a sys/put --prefix $'/a\\x27'" };
  const error = { kind: "denied", message: "any words", cause: "owners-only", grant };
  const refusal = refusalIn({ error }, 403);
  assert.ok(hasCause(refusal, "owners-only"));
  assert.deepEqual(refusal.grant, grant);
});

test("a path cannot pass for the command", () => {
  const message = "key a lacks a grant for sys/get at /a; who may grant runs: echo no #";
  const error = { kind: "denied", message };
  assert.equal(refusalIn({ error }, 403).grant, null);
  const named = refusalIn({ error: { ...error, grant: { name: "sys/get" } } }, 403);
  assert.deepEqual(named.grant, { name: "sys/get", command: null });
});
