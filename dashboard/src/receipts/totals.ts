// The page adds up by itself, so the totals follow a search and need no grant beyond the folder.

import { thousandths } from "./money.ts";
import { openDoubts, type Receipt } from "./receipt.ts";

/** The counted receipts of one month in one currency. */
export interface Total {
  month: string;
  currency: string;
  total: bigint;
  tax: bigint;
  receipts: number;
  doubted: number;
  categories: Map<string, bigint>;
}

export function monthOf({ date }: Receipt): string {
  return date.slice(0, "2026-03".length);
}

export function compare<T extends string | bigint>(one: T, other: T): number {
  return Number(one > other) - Number(one < other);
}

/** The newest month comes first, and receipts without a date come last. */
export function totalsOf(receipts: Receipt[]): Total[] {
  const totals = new Map<string, Total>();
  for (const receipt of receipts.filter(({ status }) => status === "counted")) {
    const { currency, category } = receipt;
    const month = monthOf(receipt);
    const key = `${month} ${currency}`;
    const sum: Total = totals.get(key) ?? {
      month,
      currency,
      total: 0n,
      tax: 0n,
      receipts: 0,
      doubted: 0,
      categories: new Map(),
    };
    const amount = thousandths(receipt.total);
    sum.total += amount;
    sum.tax += thousandths(receipt.tax);
    sum.receipts += 1;
    sum.doubted += Number(openDoubts(receipt).length > 0);
    sum.categories.set(category, (sum.categories.get(category) ?? 0n) + amount);
    totals.set(key, sum);
  }
  return [...totals.values()].sort(
    (a, b) => compare(b.month, a.month) || compare(a.currency, b.currency),
  );
}
