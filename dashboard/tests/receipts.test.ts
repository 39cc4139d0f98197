import assert from "node:assert/strict";
import { test } from "node:test";
import type { Json } from "../src/json.ts";
import { csvOf } from "../src/receipts/csv.ts";
import { decimal, readAmount, thousandths } from "../src/receipts/money.ts";
import { receiptOf } from "../src/receipts/receipt.ts";
import { find } from "../src/receipts/search.ts";
import { totalsOf } from "../src/receipts/totals.ts";

test("typed amounts are read with either decimal mark", () => {
  const cases = {
    " 12,5 ": "12.50",
    "-0,00": "0.00",
    "−3": "-3.00",
    "1.234.567": "1234567.00",
    "1 234": "1234.00",
    "0,125": "0.125",
    "1,2340": "1.234",
  };
  for (const [typed, meant] of Object.entries(cases)) assert.equal(readAmount(typed), meant);
});

test("an amount with two readings, or with none, is refused", () => {
  const wrong =
    "1.234|-1,234|12 50|1.234.56|1,2,3|1e3|0x10|12 €|5-|(5)|--5|-|.|1.2345|1234567890123";
  for (const typed of wrong.split("|")) assert.ok(readAmount(typed) instanceof Error, typed);
});

test("an amount comes back from the way that each language writes it", () => {
  let seed = 1n;
  for (const language of ["en-US", "de-DE", "de-CH", "fr-FR", "sv-SE", "en-IN"]) {
    const { format } = new Intl.NumberFormat(language, { minimumFractionDigits: 2 });
    for (let turn = 0n; turn < 500n; turn += 1n) {
      seed = BigInt.asIntN(64, seed * 6364136223846793005n + 1n);
      const sum = (seed % 10n ** (1n + (turn % 14n))) * 10n;
      assert.equal(thousandths(decimal(sum)), sum);
      assert.equal(readAmount(format(decimal(sum) as `${number}`)), decimal(sum));
    }
  }
});

test("damaged metadata is marked, and reaches neither totals nor CSV", () => {
  const values: Json[] = [1.5, "=1+1", "", null, [null, 1], { a: 1 }];
  for (const odd of values) {
    const receipts = { status: "counted", total: odd, needs_review: odd, correction: odd };
    const receipt = receiptOf({
      path: "/receipts/a",
      revision: 1,
      hash: "",
      metadata: { receipts },
    });
    assert.equal(receipt.status, "damaged");
    assert.deepEqual(totalsOf([receipt]), []);
    assert.equal(csvOf([receipt]), csvOf([]));
  }
});

test("only a search finds a mail without a receipt", () => {
  const metadata = { receipts: { status: "letter" } };
  const letters = [receiptOf({ path: "/receipts/news.eml", revision: 1, hash: "", metadata })];
  assert.deepEqual(find(letters, { text: "", period: "" }), []);
  assert.deepEqual(find(letters, { text: "without a receipt", period: "" }), letters);
});
