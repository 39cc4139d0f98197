import assert from "node:assert/strict";
import { test } from "node:test";
import { runInThisContext } from "node:vm";
import { refuseFrozenValues } from "../builder/frozen.js";
import { positionsOf } from "../builder/positions.js";
import { mapped, usePositions } from "../src/stack.js";

test("a stack names the author's lines, and hides the SDK", () => {
  const code = 'inSdk();\nf("éé").g();';
  // Line 2 comes from line 12 of app.js, and from its column 8 on, from line 13.
  const map = { version: 3, sources: ["sdk.js", "app.js"], names: [], mappings: "AAAA;ACWA,QACA" };
  usePositions(positionsOf(code, map, (source) => source === "app.js"));
  const stack = [
    "    at g (componentize-qjs:user.js:2:11)",
    "    at map (native)",
    "    at componentize-qjs:user.js:2:10",
    "    at inSdk (componentize-qjs:user.js:1:1)",
  ];
  assert.equal(mapped(stack.join("\n")), "    at g (app.js:13)\n    at <anonymous> (app.js:12)");
  usePositions(undefined);
});

test("only the author's own files must not read the clock while they load", () => {
  const load = (filename, code) => () => runInThisContext(code, { filename });
  const allow = refuseFrozenValues("/project");
  try {
    for (const code of ["Date.now()", "new Date()", "Math.random()"]) {
      assert.throws(load("/project/app.js", code), /move it from the top level/);
      assert.doesNotThrow(load("/project/node_modules/library/index.js", code));
    }
    assert.doesNotThrow(load("/project/app.js", "new Date(0)"));
  } finally {
    allow();
  }
});
