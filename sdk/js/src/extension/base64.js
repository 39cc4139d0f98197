// Base64. The interpreter in a component has it on `Uint8Array`, and older Node.js only on `Buffer`.

import { bytesOf } from "../utf8.js";

/** The base64 of bytes, or of a text in UTF-8. */
export function toBase64(data) {
  const bytes = bytesOf(data);
  return bytes.toBase64 ? bytes.toBase64() : Buffer.from(bytes).toString("base64");
}

/** The bytes of base64. */
export function fromBase64(text) {
  return Uint8Array.fromBase64?.(text) ?? new Uint8Array(Buffer.from(text, "base64"));
}
