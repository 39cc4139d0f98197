// The search and the order of receipts.

import { FOLDER, type Receipt } from "./receipt.ts";
import { compare, monthOf } from "./totals.ts";
import { LEFT_OUT } from "./words.ts";

export interface Search {
  text: string;
  /** A year, a month, or empty for all times. */
  period: string;
}

const texts = new WeakMap<Receipt, string>();

/** Letter case, accents and the kind of decimal mark make no difference. */
function folded(text: string): string {
  return text
    .normalize("NFD")
    .replace(/[\u0300-\u036f]/g, "")
    .toLowerCase()
    .replaceAll(",", ".");
}

function textOf(receipt: Receipt): string {
  const { merchant, date, total, currency, category, status, path } = receipt;
  const parts = [
    merchant,
    date,
    total,
    currency,
    category,
    LEFT_OUT[status],
    path.slice(FOLDER.length),
  ];
  const text = texts.get(receipt) ?? folded(parts.join(" "));
  texts.set(receipt, text);
  return text;
}

/** The receipts of the period that have each word. Only a search finds mails without a receipt. */
export function find(receipts: Receipt[], { text, period }: Search): Receipt[] {
  const words = folded(text).match(/\S+/g) ?? [];
  return receipts.filter(
    (receipt) =>
      (receipt.status !== "letter" || words.length > 0) &&
      receipt.date.startsWith(period) &&
      words.every((word) => textOf(receipt).includes(word)),
  );
}

/** Files that are not read yet come first, because a person has just added them. */
export function newestFirst(receipts: Receipt[]): Receipt[] {
  const isNew = ({ status }: Receipt) => Number(status === "unread" || status === "waiting");
  return receipts.toSorted(
    (a, b) => isNew(b) - isNew(a) || compare(b.date, a.date) || b.revision - a.revision,
  );
}

/** Each year with its months behind it, in the order of `receipts`. */
export function periodsOf(receipts: Receipt[]): string[] {
  const months = [...new Set(receipts.map(monthOf))].filter((month) => month !== "");
  return [...new Set(months.flatMap((month) => [month.slice(0, 4), month]))];
}
