// Pictures as `data:` addresses, within bounds on requests and memory. The node draws them if it can.

import { call, isKind } from "../api.ts";
import { jpegAddress } from "../bytes.ts";
import { token } from "../session.ts";
import type { Readable } from "./content.ts";
import { original, poster, shrunk, Unshowable } from "./decoding.ts";
import type { Kind } from "./kinds.ts";
import { Turns } from "./turns.ts";

/** A browser opens six connections to a node, and the page needs some for its other requests. */
const requests = new Turns(3);
/** A slow video must not hold up the pictures. */
const posters = new Turns(1);
const CACHED_MAX = 600;

export interface Picture extends Readable {
  kind: Kind;
  revision: number;
  /** The UUID, if this is a version in the trash. */
  deleted?: string;
}

/** The thumbnails that were used last. */
const cache = new Map<string, string | Unshowable>();
token.watch(() => cache.clear());

/** A new policy gives other bytes at the same revision. */
export function keyOf({ path, revision, deleted, transforms }: Picture): string {
  return `${deleted ?? revision} ${transforms} ${path}`;
}

export function cachedThumbnail(picture: Picture): string | Unshowable | undefined {
  return cache.get(keyOf(picture));
}

export async function thumbnail(
  picture: Picture,
  signal: AbortSignal,
): Promise<string | Unshowable> {
  const result =
    cachedThumbnail(picture) ??
    (await tile(picture, signal).catch((error) => {
      if (error instanceof Unshowable) return error;
      throw error;
    }));
  signal.throwIfAborted();
  cache.delete(keyOf(picture));
  cache.set(keyOf(picture), result);
  const [oldest] = cache.keys();
  if (cache.size > CACHED_MAX && oldest !== undefined) cache.delete(oldest);
  return result;
}

async function tile(picture: Picture, signal: AbortSignal): Promise<string> {
  const drawn = await requests.run(() => drawnByNode(picture, "tile"), signal);
  if (drawn !== null) return drawn;
  // The path of a deleted version leads to other bytes, or to none.
  if (picture.deleted === undefined) {
    if (picture.kind === "picture") return requests.run(() => shrunk(picture, signal), signal);
    if (picture.kind === "video") return posters.run(() => poster(picture.path, signal), signal);
  }
  throw new Unshowable("no preview");
}

/** The picture at the size of a screen. */
export async function large(picture: Picture, signal: AbortSignal): Promise<string> {
  signal.throwIfAborted();
  const drawn = await drawnByNode(picture, "screen");
  if (drawn !== null) return drawn;
  if (picture.kind !== "picture") throw new Unshowable("no preview");
  return original(picture, signal);
}

/** Whether the node will never draw this: it lacks the format, the program that draws, or the operation. */
export function isUndrawable(error: unknown): boolean {
  return ["invalid", "conflict", "not-found"].some((kind) => isKind(error, kind));
}

/** Whether the node is busy drawing other pictures. */
export function isBusy(error: unknown): boolean {
  return isKind(error, "exhausted") || isKind(error, "unavailable");
}

async function drawnByNode(
  { path, deleted }: Picture,
  size: "tile" | "screen",
): Promise<string | null> {
  try {
    const answer = await call("query:media.thumbnail.v1", {
      path,
      size,
      ...(deleted && { deleted }),
    });
    return jpegAddress(answer.data_base64);
  } catch (error) {
    if (isUndrawable(error)) return null;
    throw error;
  }
}
