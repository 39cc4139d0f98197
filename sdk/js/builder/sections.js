// The sections of a component or of a core module.

const HEADER_BYTES = 8;

/** The content of each section with this `id`. It is a view, so a write changes the `binary`. */
export function* sections(binary, id) {
  for (let at = HEADER_BYTES; at < binary.length; ) {
    const found = binary[at++];
    // The size is in LEB128: seven bits in each byte, and the eighth says that more follow.
    let size = 0;
    for (let shift = 0, more = true; more; shift += 7) {
      size += (binary[at] & 0x7f) * 2 ** shift;
      more = binary[at++] >= 0x80;
    }
    if (found === id) yield binary.subarray(at, at + size);
    at += size;
  }
}
