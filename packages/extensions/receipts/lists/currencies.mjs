// Prints currencies.txt from the Unicode CLDR inside Node.js: node currencies.mjs > currencies.txt
const locales = ["en", "de", "fr", "es", "ja", "zh"];
console.log(`# From the Unicode CLDR ${process.versions.cldr}, © Unicode, Inc., Unicode License v3. Made by currencies.mjs.`);
console.log("# code; decimals; signs");
const names = new Intl.DisplayNames("en", { type: "currency", fallback: "none" });
const letters = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"];
const codes = letters.flatMap((a) => letters.flatMap((b) => letters.map((c) => a + b + c)));
// XXX means no currency, and tills print it to hide the number of a card.
for (const currency of codes.filter((code) => names.of(code) && code !== "XXX")) {
  const format = (locale, currencyDisplay) => new Intl.NumberFormat(locale, { style: "currency", currency, currencyDisplay });
  const formats = [format("en", "narrowSymbol"), ...locales.map((locale) => format(locale, "symbol"))];
  const signs = formats.map((format) => format.formatToParts(1).find((part) => part.type === "currency").value);
  // A lone letter beside an amount is the code of a tax rate.
  const plain = signs.filter((sign) => /^[\p{L}\p{Sc}]+$/u.test(sign) && !/^[A-Za-z]$/.test(sign));
  const decimals = formats[0].resolvedOptions().maximumFractionDigits;
  console.log([currency, decimals, [...new Set([currency, ...plain])].join(" ")].join("; "));
}
