// The actor in Node.js, on a stage in memory. These tests need no node of Althing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Stage } from "althing/actor/testing";
import Tally from "../app.js";

test("it counts", () => {
  const stage = new Stage();
  stage.spawn("one", Tally);
  stage.send("one", { add: { by: 2 } });
  assert.deepEqual(stage.send("one", { add: { by: 3 } }), { count: 5, limit: 10 });
  assert.equal(stage.send("one", "reset").count, 0);
  assert.deepEqual(stage.logs, [{ actor: "one", level: "info", text: "begins again after 5" }]);
});

test("a refused message changes nothing", () => {
  const stage = new Stage();
  stage.spawn("one", Tally);
  const before = stage.send("one", { add: { by: 9 } });
  /** @type {(message: unknown, reason: RegExp) => void} */
  const refuses = (message, reason) => assert.throws(() => stage.send("one", message), reason);
  refuses({ add: { by: 2 } }, /11 is more than the limit, which is 10/);
  refuses({ limit: { to: 8 } }, /9 is more than the limit, which is 8/);
  refuses({ add: { by: 0 } }, /`add.by`: 0, expected at least 1/);
  refuses({ add: {} }, /missing field `by`/);
  refuses({ subtract: 1 }, /fits none of/);
  assert.deepEqual(stage.state("one"), before);
});
