// Text to bytes and back. The functions for URIs are the interpreter's only built-in UTF-8 codec, and
// they use a sixth of the fuel of a loop in JavaScript.

import { fromLatin1, toLatin1 } from "./bytes.js";

/** Bytes that are checked at a time: arguments of a function have to fit on its stack. */
const STEP_BYTES = 4096;

/** In a string of bytes: one character beyond ASCII, as much of one as there is, or a stray byte. */
const SEQUENCE = new RegExp(
  [
    "[\xc2-\xdf][\x80-\xbf]",
    "(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]?",
    "(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf]{0,2}",
    "[\x80-\xff]",
  ].join("|"),
  "g",
);
/** U+FFFD, as a string of bytes. */
const REPLACEMENT = "\xef\xbf\xbd";

/** `text` as UTF-8; a lone half of a surrogate pair becomes U+FFFD. */
export function encode(text) {
  let escaped;
  try {
    escaped = encodeURI(text);
  } catch {
    escaped = encodeURI(text.replace(/\p{Surrogate}/gu, "\ufffd"));
  }
  return fromLatin1(unescape(escaped));
}

/** The text whose UTF-8 `bytes` are; throws a `RangeError` when they are not. */
export function decode(bytes) {
  const latin1 = toLatin1(bytes);
  if (isAscii(bytes)) return latin1;
  try {
    return decodeURIComponent(escape(latin1));
  } catch (error) {
    for (const found of latin1.matchAll(SEQUENCE)) {
      if (!isWhole(found[0])) throw new RangeError(`no UTF-8 at byte ${found.index}`);
    }
    throw error;
  }
}

/** As `decode`, but each invalid sequence becomes U+FFFD. */
export function decodeLossy(bytes) {
  try {
    return decode(bytes);
  } catch {
    const repair = (sequence) => (isWhole(sequence) ? sequence : REPLACEMENT);
    return decodeURIComponent(escape(toLatin1(bytes).replace(SEQUENCE, repair)));
  }
}

/** How many bytes the character has that begins with the byte `first`. */
export function sequenceBytes(first) {
  if (first >= 0xf0) return 4;
  if (first >= 0xe0) return 3;
  return first >= 0x80 ? 2 : 1;
}

function isWhole(sequence) {
  return sequence.length === sequenceBytes(sequence.charCodeAt(0));
}

function isAscii(bytes) {
  if (bytes.length <= STEP_BYTES) return Math.max.apply(null, bytes) < 0x80;
  for (let at = 0; at < bytes.length; at += STEP_BYTES) {
    if (!isAscii(bytes.subarray(at, at + STEP_BYTES))) return false;
  }
  return true;
}

/** Bytes as they are, text as UTF-8. */
export function bytesOf(value) {
  if (typeof value === "string") return encode(value);
  if (value instanceof Uint8Array) return value;
  throw new TypeError(`keys and values are Uint8Array or text, not ${typeof value}`);
}
