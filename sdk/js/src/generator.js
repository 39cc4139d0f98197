// Pseudo-random numbers from a seed.

/** A function that gives numbers from 0 to below 1. It starts from the first 16 of the `bytes`. */
export function generator(bytes) {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  // sfc32: four words of state, the last of them a counter.
  let [a, b, c, count] = [0, 4, 8, 12].map((at) => view.getUint32(at, true) | 0);
  const next = () => {
    const sum = (a + b + count) | 0;
    count = (count + 1) | 0;
    a = b ^ (b >>> 9);
    b = (c + (c << 3)) | 0;
    c = (((c << 21) | (c >>> 11)) + sum) | 0;
    return sum >>> 0;
  };
  return () => (next() * 2 ** 21 + (next() >>> 11)) / 2 ** 53;
}
