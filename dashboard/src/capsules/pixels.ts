// The size that a picture claims. A file of a few bytes can claim a size that fills the memory when it is decoded.

/** Width times height. Null for an unknown format, and for a head that is cut short. */
export function pixelsIn(bytes: ArrayBuffer): number | null {
  const view = new DataView(bytes);
  const head = new TextDecoder("latin1").decode(bytes.slice(0, 64 << 10));
  try {
    if (view.getUint16(0) === 0xffd8) return ofJpeg(view);
    if (head.startsWith("PNG", 1)) return view.getUint32(16) * view.getUint32(20);
    if (head.startsWith("GIF8")) return view.getUint16(6, true) * view.getUint16(8, true);
    if (head.startsWith("BM")) return Math.abs(view.getInt32(18, true) * view.getInt32(22, true));
    if (head.startsWith("WEBP", 8)) return ofWebp(view, head.slice(12, 16));
    if (!head.startsWith("ftyp", 4)) return null;
    // AVIF and HEIC name the size of each tile, and of the whole.
    const sizes = [...head.matchAll(/ispe/g)].map(
      ({ index }) => view.getUint32(index + 8) * view.getUint32(index + 12),
    );
    return sizes.length === 0 ? null : Math.max(...sizes);
  } catch {
    return null;
  }
}

function ofJpeg(view: DataView): number | null {
  for (let at = 2; view.getUint8(at) === 0xff;) {
    const marker = view.getUint8(at + 1);
    if (marker >= 0xc0 && marker <= 0xc2) return view.getUint16(at + 5) * view.getUint16(at + 7);
    at += marker === 0xff ? 1 : 2 + view.getUint16(at + 2);
  }
  return null;
}

function ofWebp(view: DataView, kind: string): number {
  const bits = (at: number, skipped: number, count: number) =>
    (view.getUint32(at, true) >>> skipped) & (2 ** count - 1);
  if (kind === "VP8X") return (bits(24, 0, 24) + 1) * (bits(26, 8, 24) + 1);
  if (kind === "VP8L") return (bits(21, 0, 14) + 1) * (bits(21, 14, 14) + 1);
  return bits(26, 0, 14) * bits(26, 16, 14);
}
