// Pictures as `data:` addresses, within bounds on requests and memory.

import { Away, call } from "../api.ts";
import { dataAddress } from "../bytes.ts";
import { token } from "../session.ts";
import { PICTURE_BYTES_MAX, type Readable, whole } from "./content.ts";
import { pixelsIn } from "./pixels.ts";

/** A browser opens six connections to a node, and the page needs some for its other requests. */
const REQUESTS_MAX = 3;
const CACHED_MAX = 600;
const SIDE_PIXELS = 256;
const PIXELS_MAX = 70_000_000;

export type Picture = Readable & { revision: number };

/** The page cannot show these bytes as a picture. Retrying would not help. */
export class Unshowable extends Error {}

/** The thumbnails that were used last. */
const cache = new Map<string, string | Unshowable>();
token.watch(() => cache.clear());

/** A new policy gives other bytes at the same revision. */
export function keyOf({ path, revision, transforms }: Picture): string {
  return `${revision} ${transforms} ${path}`;
}

export function cachedThumbnail(picture: Picture): string | Unshowable | undefined {
  return cache.get(keyOf(picture));
}

/** `mayRead` says whether the token has a grant at a path. */
export async function thumbnail(
  picture: Picture,
  mayRead: (path: string) => boolean,
  signal: AbortSignal,
): Promise<string | Unshowable> {
  const make = async () => {
    const made = await madeByExtension(picture, mayRead, signal);
    return made ?? shrink(await checked(picture, signal), signal);
  };
  const result =
    cachedThumbnail(picture) ??
    (await requests.run(make, signal).catch((error) => {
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

/** The whole picture. A browser tells the raster formats apart by their bytes, and runs no script under this type. */
export async function original(picture: Picture, signal: AbortSignal): Promise<string> {
  return dataAddress(await checked(picture, signal), "image/jpeg");
}

/** The thumbnail of the extension `photos`, unless it is older than the picture. */
async function madeByExtension(
  picture: Picture,
  mayRead: (path: string) => boolean,
  signal: AbortSignal,
): Promise<string | null> {
  const path = `${picture.path.replace(/^\/photos\//, "/processed_photos/")}.jpg`;
  if (!picture.path.startsWith("/photos/") || !mayRead(path)) return null;
  try {
    const { capsule } = await call("query:capsule.stat.v1", { path });
    if (capsule.revision < picture.revision) return null;
    return await shrink(await checked(capsule, signal), signal);
  } catch (error) {
    if (error instanceof Away || signal.aborted) throw error;
    return null;
  }
}

async function checked(capsule: Readable, signal: AbortSignal): Promise<Blob> {
  const bytes = await whole({ capsule, isRaw: false }, PICTURE_BYTES_MAX, signal);
  if (bytes === null) throw new Unshowable("too large to show");
  const pixels = pixelsIn(await bytes.arrayBuffer());
  if (pixels === null) throw new Unshowable("cannot be shown");
  if (pixels > PIXELS_MAX) throw new Unshowable("too large to show");
  return bytes;
}

/** The square in the middle of a picture. */
function shrink(bytes: Blob, signal: AbortSignal): Promise<string> {
  return decoders.run(async () => {
    const bitmap = await createImageBitmap(bytes).catch(() => {
      throw new Unshowable("cannot be shown");
    });
    const { width, height } = bitmap;
    const side = Math.min(width, height);
    const small = Math.min(side, SIDE_PIXELS);
    const canvas = new OffscreenCanvas(small, small);
    const pen = canvas.getContext("2d");
    if (pen !== null) {
      // JPEG has no transparency.
      Object.assign(pen, { fillStyle: "white", imageSmoothingQuality: "medium" });
      pen.fillRect(0, 0, small, small);
      pen.drawImage(
        bitmap,
        (width - side) / 2,
        (height - side) / 2,
        side,
        side,
        0,
        0,
        small,
        small,
      );
    }
    bitmap.close();
    const type = "image/jpeg";
    return dataAddress(await canvas.convertToBlob({ type, quality: 0.8 }), type);
  }, signal);
}

/** Runs a limited number of tasks at once. A cancelled task leaves the queue. */
class Turns {
  private readonly waiting = new Set<() => void>();

  constructor(private free: number) {}

  async run<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
    signal.throwIfAborted();
    if (this.free > 0) this.free -= 1;
    else await this.wait(signal);
    try {
      return await work();
    } finally {
      const [next] = this.waiting;
      if (next === undefined) this.free += 1;
      else next();
    }
  }

  private wait(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const begin = () => {
        this.waiting.delete(begin);
        resolve();
      };
      this.waiting.add(begin);
      signal.addEventListener("abort", () => this.waiting.delete(begin) && reject(signal.reason));
    });
  }
}

const requests = new Turns(REQUESTS_MAX);
/** A decoded photo takes four bytes a pixel. */
const decoders = new Turns(1);
