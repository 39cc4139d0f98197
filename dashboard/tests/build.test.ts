import assert from "node:assert/strict";
import { test } from "node:test";
import { buildOf } from "../src/build.ts";

test("a build is named by version and commit, and says if it is unoptimised", () => {
  for (const [semver, name, isUnoptimised] of [
    [undefined, "", false],
    ["0.1.0", "0.1.0", false],
    ["0.1.1+1a2b3c4d", "0.1.1 (1a2b3c4d)", false],
    ["0.1.1+unoptimised", "0.1.1", true],
    ["0.1.1+1a2b3c4d.unoptimised", "0.1.1 (1a2b3c4d)", true],
  ] as const) {
    assert.deepEqual(buildOf(semver), { name, isUnoptimised });
  }
});
