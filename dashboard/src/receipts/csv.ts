// The same bytes as `althing receipts csv`. A browser test compares the two.

import type { Receipt } from "./receipt.ts";
import { compare } from "./totals.ts";

/** The mark at the beginning tells a spreadsheet that the text is UTF-8. */
const HEAD = "\ufeffdate,merchant,category,total,tax,currency,status,needs_review,path";
/** The characters that the command line writes out. */
const STEERING =
  /[\p{Cc}\u00ad\u061c\u200b\u200e\u200f\ufeff\u2028-\u202e\u2060-\u206f\u{e0000}-\u{e007f}]/gu;
const ESCAPES: Record<string, string> = { "\t": "\\t", "\r": "\\r", "\n": "\\n" };

/** The counted receipts, by date and path. */
export function csvOf(receipts: Receipt[]): string {
  const utf8 = new TextEncoder();
  const lines = receipts
    .filter(({ status }) => status === "counted")
    // The node orders paths by their bytes, which differs from the order of UTF-16.
    .map((receipt) => ({ receipt, bytes: String.fromCharCode(...utf8.encode(receipt.path)) }))
    .sort((a, b) => compare(a.receipt.date, b.receipt.date) || compare(a.bytes, b.bytes))
    .map(({ receipt }) => line(receipt));
  return [HEAD, ...lines, ""].join("\r\n");
}

function line({ date, merchant, category, total, tax, currency, status, doubts, path }: Receipt) {
  const doubted = doubts
    .map(({ field }) => field)
    .filter((field, at, all) => field !== all[at - 1]);
  const rest = [currency, status, doubted.join(" "), path];
  // A refund begins with a minus, and must stay a number.
  return [...[date, merchant, category].map(cell), total, tax, ...rest.map(cell)].join(",");
}

/** A text that looks like a formula gets a sign before it, so that no spreadsheet runs it. */
function cell(raw: string): string {
  const text = raw.replace(
    STEERING,
    (one) => ESCAPES[one] ?? `\\u{${one.codePointAt(0)?.toString(16)}}`,
  );
  const guarded = /^\s*[=+\-@]/.test(text) ? `'${text}` : text;
  return /[,;"]/.test(text) ? `"${guarded.replaceAll('"', '""')}"` : guarded;
}
