// Work on many bytes at once. A loop over single bytes costs thousands of units of fuel for each, so
// these functions leave the loops to the interpreter's built-in functions.

/** The interpreter in a component has base64 on `Uint8Array`. Older Node.js has only `Buffer`. */
const HAS_BASE64 = "fromBase64" in Uint8Array;

/** A string with one character for each byte. */
export const toLatin1 = HAS_BASE64
  ? (bytes) => atob(bytes.toBase64())
  : (bytes) => Buffer.from(bytes).toString("latin1");

/** One byte for each character of `text`. */
export const fromLatin1 = HAS_BASE64
  ? (text) => Uint8Array.fromBase64(btoa(text))
  : (text) => new Uint8Array(Buffer.from(text, "latin1"));

/** The pieces as one array. */
export function joined(iterable) {
  const pieces = [...iterable];
  const all = new Uint8Array(pieces.reduce((sum, piece) => sum + piece.length, 0));
  let at = 0;
  for (const piece of pieces) {
    all.set(piece, at);
    at += piece.length;
  }
  return all;
}
