// The task against a job in memory. These tests need no node of Althing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Permanent, utf8 } from "althing/task";
import { MockJob } from "althing/task/testing";
import Search from "../app.js";

test("only lines with the text stay", () => {
  const job = new MockJob({ inputs: { "/notes/a": "tea\nmilk\n" } });
  const done = job.run(Search, { text: "mil" });
  assert.deepEqual(done.outputs.get("a"), utf8("milk\n"));
  assert.equal(done.value, "1 found");
});

test("a file that is not text fails for good", () => {
  const job = new MockJob({ inputs: { "/notes/a": Uint8Array.of(0xff) } });
  assert.throws(() => job.run(Search, { text: "a" }), Permanent);
});
