// Receipts as people read them.

import { nameIn } from "../capsules/path.ts";
import { plain } from "../words.ts";
import { isAmount, money } from "./money.ts";
import type { Field, Receipt } from "./receipt.ts";

// A receipt's day has no time zone. The month is a word, since 03/04 is often the very question.
const day = new Intl.DateTimeFormat(undefined, {
  day: "numeric",
  month: "short",
  year: "numeric",
  timeZone: "UTC",
});
const month = new Intl.DateTimeFormat(undefined, {
  month: "long",
  year: "numeric",
  timeZone: "UTC",
});

/** The reason why a receipt is not in the totals. */
export const LEFT_OUT: Record<Receipt["status"], string> = {
  counted: "",
  incomplete: "has no total",
  copy: "copy of another file",
  duplicate: "same purchase as another file",
  ignored: "left out manually",
  waiting: "waiting for text recognition",
  letter: "email without a receipt",
  sample: "sample",
  unread: "not read yet",
  skipped: "not a picture, PDF or email",
  damaged: "has damaged metadata",
};

export function titleOf({ merchant, path }: Receipt): string {
  return plain(merchant || nameIn(path));
}

/** A year, a month or a day. */
export function period(text: string): string {
  const ms = /^\d{4}(-\d\d){1,2}$/.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(ms)) return plain(text);
  return (text.length === "2026-03".length ? month : day).format(ms);
}

export function price(amount: string, currency = ""): string {
  return plain(isAmount(amount) ? `${money(amount)} ${currency}`.trim() : amount);
}

export function valueWords(field: Field, value: string): string {
  if (field === "date") return period(value);
  return field === "total" || field === "tax" ? price(value) : plain(value);
}
