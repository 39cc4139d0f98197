import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readDecimal } from "../src/numbers.ts";
import { readNumber } from "../src/schema.ts";
import { REPOSITORY } from "./support/node.ts";

/** The command line's test reads the same table. Null stands for a refusal. */
const TABLE = join(REPOSITORY, "crates/features/alarms/src/numbers.json");

test("each field for a number follows the rule of the command line", () => {
  const table: Record<string, number | null> = JSON.parse(readFileSync(TABLE, "utf8"));
  for (const [text, expected] of Object.entries(table)) {
    for (const read of [readDecimal(text), readNumber(text, {}, false)]) {
      assert.equal(read instanceof Error ? null : read, expected, text);
    }
  }
});

test("an ambiguous comma is refused with the reason", () => {
  assert.match(String(readDecimal("1,500")), /decimals or thousands/);
});
