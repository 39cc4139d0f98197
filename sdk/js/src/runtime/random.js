// `Math.random` and `crypto`, from the host's randomness. The interpreter's own generator is seeded
// during the build, so each instance of a component would repeat the same numbers.

import { generator } from "../generator.js";

/** Bytes of one `getRandomValues`, as in browsers. */
const VALUES_BYTES_MAX = 65_536;

const builtIn = Math.random;
/** Until there is a host, the built-in generator serves libraries that draw while they load. */
let randomBytes = (count) => Uint8Array.from({ length: count }, () => builtIn() * 256);
/** Seeded at the first draw, so that a call without one pays nothing. */
let next;

/** From now on, `source(count)` gives all random bytes. */
export function useRandomness(source) {
  randomBytes = source;
  next = undefined;
}

/** A number from 0 to below 1. */
export function random() {
  next ??= generator(randomBytes(16));
  return next();
}

export const crypto = {
  getRandomValues(array) {
    if (!ArrayBuffer.isView(array) || !/(Int|Uint)\d+/.test(array[Symbol.toStringTag])) {
      throw new TypeError("getRandomValues: needs an array of integers, such as a Uint8Array");
    }
    const { buffer, byteOffset, byteLength } = array;
    if (byteLength > VALUES_BYTES_MAX) {
      throw new RangeError(
        `getRandomValues: ${byteLength} bytes, the limit is ${VALUES_BYTES_MAX}; fill it in parts`,
      );
    }
    new Uint8Array(buffer, byteOffset, byteLength).set(randomBytes(byteLength));
    return array;
  },

  randomUUID() {
    const bytes = randomBytes(16);
    // Version 4, and the variant of RFC 9562.
    bytes[6] = 0x40 | (bytes[6] & 0x0f);
    bytes[8] = 0x80 | (bytes[8] & 0x3f);
    const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
    return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  },
};
