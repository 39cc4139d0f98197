// Numbers as people type them. In English the rule is that of the command line, and one table tests both.

/** `1,500` and `1.500` are each one and a half in some languages, and a thousand times as much in others. */
const LIKE_THOUSANDS = /^[-+]?[1-9]\d{0,2}([.,]).{3}$/;
const DECIMAL = /^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i;
const DIRECTION_MARKS = /[\u061c\u200e\u200f]/g;
const ARABIC_DECIMAL_MARK = "\u066b";

/** How a language writes numbers. */
export interface Notation {
  /** The decimal mark that goes with Latin digits. */
  mark: "." | ",";
  /** From zero to nine. */
  digits: string[];
}

export function notationOf(locale?: string): Notation {
  const { format } = new Intl.NumberFormat(locale);
  return {
    mark: format(0.5).includes(",") ? "," : ".",
    digits: Array.from({ length: 10 }, (_, digit) => format(digit)),
  };
}

const OF_READER = notationOf();

/** `text` with Latin digits, and a hyphen for the minus sign and the dash that autocorrect produces. */
export function inAscii(text: string, { mark, digits } = OF_READER): string {
  return text
    .replace(DIRECTION_MARKS, "")
    .trim()
    .replace(/[−–]/g, "-")
    .replace(ARABIC_DECIMAL_MARK, mark)
    .replace(/./gu, (it) => (digits.includes(it) ? String(digits.indexOf(it)) : it));
}

/** Reads `65`, `-2,5` and `−2.5`. An error explains why any other text is refused. */
export function readDecimal(text: string, notation = OF_READER): number | Error {
  const typed = inAscii(text, notation);
  const written = typed.replace(",", ".");
  if (!DECIMAL.test(written)) {
    return new Error(`Enter a number, such as 2${notation.mark}5 or 2500.`);
  }
  const mark = LIKE_THOUSANDS.exec(typed)?.[1];
  if (mark !== undefined && mark !== notation.mark) {
    const name = mark === "," ? "comma" : "point";
    const choices = `${typed.replace(mark, "")} or ${typed.replace(mark, notation.mark)}`;
    return new Error(`The ${name} may mark decimals or thousands. Write ${choices}.`);
  }
  const value = Number(written);
  return Number.isFinite(value) ? value : new Error("This number is too large.");
}

/** A number for a field, with all its digits. `readDecimal` reads it back unchanged. */
export function writeDecimal(
  value: number | string | null | undefined,
  notation = OF_READER,
): string {
  return String(value ?? "").replace(".", notation.mark);
}

/** Why a field refuses `text`. Empty for a number and for an empty field. */
export function decimalFault(text: string): string {
  const read = readDecimal(text);
  return text.trim() !== "" && read instanceof Error ? read.message : "";
}

/** The value of a field that has passed `decimalFault`. Null if it is empty. */
export function numberOf(text: string): number | null {
  const value = readDecimal(text);
  return value instanceof Error ? null : value;
}
