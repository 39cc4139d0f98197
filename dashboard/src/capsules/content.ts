// The bytes of a capsule, for a preview.
//
// A capsule may be HTML or SVG with a script, and a `blob:` address has the origin of this page. So a preview is
// text, or a raster picture at a `data:` address, which has no origin. A saved blob has a type that no browser shows.

import { Away, atAnyMember, fetchOk } from "../api.ts";
import { dataAddress } from "../bytes.ts";
import { size } from "../words.ts";
import { addressOf } from "./path.ts";
import type { Capsule } from "./types.ts";

const TEXT_BYTES_MAX = 16 << 10;
export const PICTURE_BYTES_MAX = 24 << 20;
/** A browser may ask the person before it reads the address of a download. */
const SAVING_MS = 60_000;
export const RASTER = /^image\/(avif|bmp|gif|jpeg|png|webp)\b/i;

/** The facts that a read of a capsule needs. */
export type Readable = Pick<Capsule, "path" | "size" | "transforms" | "result" | "failure">;

/** A capsule before its transforms if `isRaw`, else after them. */
export interface Source<T = Readable> {
  capsule: T;
  isRaw: boolean;
}

export type Preview =
  | { kind: "picture"; address: string }
  | { kind: "text"; text: string; isWhole: boolean }
  | { kind: "none"; reason: string };

/** Undefined until the transforms have run. */
export function sizeOf({ capsule, isRaw }: Source): number | undefined {
  return isRaw || capsule.transforms.length === 0 ? capsule.size : capsule.result?.size;
}

export async function preview(source: Source<Capsule>, signal: AbortSignal): Promise<Preview> {
  const type = RASTER.exec(source.capsule.content_type)?.[0];
  if (type === undefined)
    return textIn(await atAnyMember(() => beginning(source, TEXT_BYTES_MAX, signal)));
  const bytes = await whole(source, PICTURE_BYTES_MAX, signal);
  if (bytes !== null) return { kind: "picture", address: await dataAddress(bytes, type) };
  return { kind: "none", reason: `Pictures over ${size(PICTURE_BYTES_MAX)} have no preview.` };
}

async function textIn(bytes: Blob): Promise<Preview> {
  if (bytes.size === 0) return { kind: "none", reason: "This file is empty." };
  const isWhole = bytes.size <= TEXT_BYTES_MAX;
  const first = await bytes.slice(0, TEXT_BYTES_MAX).arrayBuffer();
  try {
    // The cut may fall inside a character.
    const text = new TextDecoder("utf-8", { fatal: true }).decode(first, { stream: !isWhole });
    if (!text.includes("\0")) return { kind: "text", text: text.replaceAll("\r\n", "\n"), isWhole };
  } catch {
    // The bytes are not UTF-8.
  }
  return { kind: "none", reason: "This kind of file has no preview." };
}

/** Hands `bytes` to the browser as a file. */
export function save(bytes: Blob | string, name: string): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), SAVING_MS);
}

/** All bytes, or null if there are more than `most`. */
export async function whole(source: Source, most: number, signal: AbortSignal) {
  if ((sizeOf(source) ?? 0) > most) return null;
  const bytes = await atAnyMember(() => beginning(source, most, signal));
  return bytes.size > most ? null : bytes;
}

/** Reads until more than `most` bytes have come. For a range, the node would run the transforms to their end. */
async function beginning(source: Source, most: number, signal: AbortSignal) {
  const address = addressOf(source.capsule.path, { raw: String(source.isRaw), read: "local" });
  const { body } = await fetchOk(address, { signal });
  let bytes = 0;
  const bounded = new TransformStream<Uint8Array, Uint8Array>({
    transform(piece, stream) {
      stream.enqueue(piece);
      bytes += piece.length;
      if (bytes > most) stream.terminate();
    },
  });
  return new Response(body?.pipeThrough(bounded)).blob().catch(() => {
    throw new Away("The download was interrupted. Either the connection or a transform failed.");
  });
}
