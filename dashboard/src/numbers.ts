// Numbers as people type them. The command line follows the same rule, and one table tests both.

/** `1,500` is one and a half in Germany, and a thousand times as much in England. */
const AMBIGUOUS = /^[-+]?[1-9]\d{0,2},.{3}$/;
const DECIMAL = /^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i;

/** `text` without the minus sign and the dash that autocorrect produces. */
export function withHyphens(text: string): string {
  return text.trim().replace(/[−–]/g, "-");
}

/** Reads `65`, `-2,5` and `−2.5`. An error explains why any other text is refused. */
export function readDecimal(text: string): number | Error {
  const typed = withHyphens(text);
  if (AMBIGUOUS.test(typed)) {
    return new Error(
      "The comma may mark decimals or thousands. Write a point, or leave the comma out.",
    );
  }
  const written = typed.replace(",", ".");
  if (!DECIMAL.test(written)) return new Error("Enter a number, such as 2.5.");
  const value = Number(written);
  return Number.isFinite(value) ? value : new Error("This number is too large.");
}
