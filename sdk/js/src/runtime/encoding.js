// `TextEncoder` and `TextDecoder`, for UTF-8.

import { joined } from "../bytes.js";
import { decode, decodeLossy, encode, sequenceBytes } from "../utf8.js";

const isContinuation = (byte) => byte >> 6 === 2;

export class TextEncoder {
  encoding = "utf-8";

  encode(text = "") {
    return encode(String(text));
  }

  encodeInto(text, target) {
    const bytes = encode(String(text));
    let written = Math.min(bytes.length, target.length);
    while (isContinuation(bytes[written])) written -= 1;
    const part = bytes.subarray(0, written);
    target.set(part);
    return { read: decode(part).length, written };
  }
}

export class TextDecoder {
  encoding = "utf-8";
  /** The start of a character that the last piece of a stream has cut. */
  #held = new Uint8Array();
  #isAtStart = true;

  constructor(label = "utf-8", { fatal = false, ignoreBOM = false } = {}) {
    if (!/^\s*(utf-?8|unicode-1-1-utf-8)\s*$/i.test(label)) {
      throw new RangeError(`TextDecoder: supports only UTF-8; for ${label}, use a package`);
    }
    this.fatal = fatal;
    this.ignoreBOM = ignoreBOM;
  }

  decode(input = new Uint8Array(), { stream = false } = {}) {
    const bytes = joined([this.#held, viewOf(input)]);
    const end = stream ? endOfWholeCharacters(bytes) : bytes.length;
    const dropsMark = this.#isAtStart && !this.ignoreBOM;
    this.#held = bytes.slice(end);
    this.#isAtStart = !stream || (this.#isAtStart && end === 0);
    const text = this.#text(bytes.subarray(0, end));
    return dropsMark && text.startsWith("\ufeff") ? text.slice(1) : text;
  }

  #text(bytes) {
    if (!this.fatal) return decodeLossy(bytes);
    try {
      return decode(bytes);
    } catch (error) {
      throw new TypeError(`TextDecoder: ${error.message}`);
    }
  }
}

function viewOf(input) {
  if (ArrayBuffer.isView(input)) {
    return new Uint8Array(input.buffer, input.byteOffset, input.byteLength);
  }
  if (input instanceof ArrayBuffer) return new Uint8Array(input);
  throw new TypeError("TextDecoder: needs bytes, such as a Uint8Array");
}

function endOfWholeCharacters(bytes) {
  for (let at = bytes.length - 1; at >= Math.max(bytes.length - 3, 0); at -= 1) {
    if (isContinuation(bytes[at])) continue;
    return at + sequenceBytes(bytes[at]) > bytes.length ? at : bytes.length;
  }
  return bytes.length;
}
