// The time at which a photo was taken. The listing of a folder has it in the metadata, so sorting reads no picture.

import type { Capsule } from "./types.ts";

const HEAD_BYTES = 256 << 10;
const [EXIF_TABLE, TIME_OF_ORIGINAL] = [0x8769, 0x9003];
/** The last moment of the year 9999. */
const TIME_MS_MAX = 253_402_300_799_000;

/** The metadata of a picture's upload: `taken` on the camera's clock, and `mtime` in seconds as rclone writes it. */
export async function timesOf(file: File): Promise<Record<string, string>> {
  const head = await file
    .slice(0, HEAD_BYTES)
    .arrayBuffer()
    .catch(() => new ArrayBuffer(0));
  const taken = takenIn(head);
  return { mtime: String(Math.floor(file.lastModified / 1_000)), ...(taken && { taken }) };
}

/** The best known time of a picture. Any writer may have put any text into the metadata. */
export function timeOf({ metadata, modified_us }: Capsule): number {
  const known = [
    Date.parse(metadata.taken ?? ""),
    Number(metadata.mtime) * 1_000,
    Number(metadata["ingest-stamp"]?.split(" ")[1]) * 1_000,
  ];
  return known.find((ms) => ms > 0 && ms <= TIME_MS_MAX) ?? modified_us / 1_000;
}

/** Like `2024-07-01T12:30:00`. JPEG, HEIC, PNG and WebP all keep their Exif data as a small TIFF file. */
export function takenIn(head: ArrayBuffer): string | null {
  const text = new TextDecoder("latin1").decode(head);
  const start = /(?:Exif\0\0|eXIf|EXIF.{4})(?=II\*\0|MM\0\*)/s.exec(text);
  if (start === null) return null;
  const tiff = start.index + start[0].length;
  const [view, isLittle] = [new DataView(head, tiff), text[tiff] === "I"];
  const valueIn = (table: number, tag: number): number => {
    const end = table + 2 + 12 * view.getUint16(table, isLittle);
    for (let at = table + 2; at < end; at += 12) {
      if (view.getUint16(at, isLittle) === tag) return view.getUint32(at + 8, isLittle);
    }
    throw new RangeError("the table lacks the tag");
  };
  try {
    const at = tiff + valueIn(valueIn(view.getUint32(4, isLittle), EXIF_TABLE), TIME_OF_ORIGINAL);
    const time = text.slice(at, at + 19).replace(/^(\d{4}):(\d\d):(\d\d) /, "$1-$2-$3T");
    return /^[\d-]{10}T[\d:]{8}$/.test(time) && Date.parse(time) > 0 ? time : null;
  } catch {
    // The data has no such time, or points beyond its end.
    return null;
  }
}
