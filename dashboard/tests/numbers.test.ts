import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { notationOf, readDecimal, writeDecimal } from "../src/numbers.ts";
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

const LOCALES =
  "en-US de-DE de-AT de-CH fr-FR es-ES pt-BR sv-SE en-IN ar ar-EG ar-MA fa he bn".split(" ");

/** The same numbers on each run: up to seven digits, of which up to four are decimals. */
function* samples(): Generator<number> {
  let seed = 1;
  const below = (limit: number) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % limit;
  };
  for (let turn = 0; turn < 2_000; turn += 1) {
    const size = (1 + below(10 ** (1 + below(7)))) / 10 ** below(5);
    yield below(2) === 0 ? size : -size;
  }
}

test("a number as the page shows it is read as itself, or refused for its groups", () => {
  for (const locale of LOCALES) {
    const notation = notationOf(locale);
    const { format } = new Intl.NumberFormat(locale, { maximumFractionDigits: 4 });
    for (const value of samples()) {
      const read = readDecimal(format(value), notation);
      if (read instanceof Error && Math.abs(value) >= 1_000) continue;
      assert.equal(read, value, `${format(value)} in ${locale}`);
    }
  }
});

test("a number that the page puts into a field comes back unchanged", () => {
  for (const locale of LOCALES) {
    const notation = notationOf(locale);
    for (const value of [...samples(), 0, 1.5e-7, 1.25e21, 0.1 + 0.2]) {
      assert.equal(readDecimal(writeDecimal(value, notation), notation), value, locale);
    }
  }
});

test("a German reader is offered both meanings of a point", () => {
  assert.match(String(readDecimal("2.000", notationOf("de"))), /Write 2000 or 2,000/);
  assert.equal(readDecimal("2.5", notationOf("de")), 2.5);
});
