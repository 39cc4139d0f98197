// Amounts of money. An amount is a decimal text, and a sum is a bigint of thousandths.

import { inAscii } from "../numbers.ts";

/** As the extension writes amounts. Some currencies have three decimals. */
const AMOUNT = /^-?\d{1,12}(\.\d{1,3})?$/;
/** Digits in groups with one kind of mark between them. India has groups of two. */
const GROUPED = /^[1-9]\d{0,2}([.,'’\s])(?:\d{2,3}\1)*\d{3}$/;
const digits = new Intl.NumberFormat(undefined, {
  minimumFractionDigits: 2,
  maximumFractionDigits: 3,
});

export function isAmount(text: string): boolean {
  return AMOUNT.test(text);
}

/** A missing amount is 0. */
export function thousandths(amount: string): bigint {
  const [whole = "", part = ""] = amount.split(".");
  return BigInt(whole + part.padEnd(3, "0"));
}

export function decimal(sum: bigint): string {
  const all = String(sum < 0n ? -sum : sum).padStart(4, "0");
  return `${sum < 0n ? "-" : ""}${all.slice(0, -3)}.${all.slice(-3).replace(/0$/, "")}`;
}

/** An amount in the marks of this person's language. `Intl` keeps every digit of a text. */
export function money(amount: string): string {
  return digits.format(amount as `${number}`);
}

/** The amount that a person means by `typed`. A text with two readings is an error. */
export function readAmount(typed: string): string | Error {
  const [, minus, text = ""] = /^(-)?(.*)$/s.exec(inAscii(typed)) ?? [];
  const sign = minus ? "-" : "";
  if (/^[1-9]\d{0,2}[.,]\d{3}$/.test(text)) {
    return new Error(
      `This amount is ambiguous. Enter ${sign}${text.replace(/\D/, "")} or ${sign}${text}0.`,
    );
  }
  const parts = GROUPED.test(text) ? null : /^(.*)([.,])(\d{1,3})0?$/.exec(text);
  const [, whole = text, point, part = "0"] = parts ?? [];
  const mark = GROUPED.exec(whole)?.[1];
  const bare = mark !== undefined && mark !== point ? whole.replaceAll(mark, "") : whole;
  if (!/^\d{1,12}$/.test(bare))
    return new Error("Enter an amount like 12.50 or 12,50, without the currency.");
  return decimal(thousandths(`${sign}${bare}.${part}`));
}
