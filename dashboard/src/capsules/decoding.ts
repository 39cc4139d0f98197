// Pictures from the browser's own decoders: for videos, for formats that the node lacks, and for a node that draws none.

import { dataAddress } from "../bytes.ts";
import { inlineAddress } from "./addresses.ts";
import { PICTURE_BYTES_MAX, type Readable, whole } from "./content.ts";
import { pixelsIn } from "./pixels.ts";
import { Turns } from "./turns.ts";

const SIDE_PIXELS = 256;
const PIXELS_MAX = 70_000_000;
/** A phone that saves power may never load a video that nobody has started. */
const POSTER_MS_MAX = 20_000;
/** The very first frame is often black. */
const POSTER_AT_S = 0.1;

/** The page cannot show these bytes as a picture. Retrying would not help. */
export class Unshowable extends Error {}

/** A decoded photo takes four bytes a pixel. */
const decoders = new Turns(1);

/** The whole picture. A browser tells the raster formats apart by their bytes, and runs no script under this type. */
export async function original(picture: Readable, signal: AbortSignal): Promise<string> {
  return dataAddress(await checked(picture, signal), "image/jpeg");
}

export async function shrunk(picture: Readable, signal: AbortSignal): Promise<string> {
  const bytes = await checked(picture, signal);
  return decoders.run(() => squareOf(bytes), signal);
}

/** A frame from the beginning of a video. The browser fetches only the ranges that it needs. */
export async function poster(path: string, signal: AbortSignal): Promise<string> {
  const src = await inlineAddress(path);
  signal.throwIfAborted();
  const video = document.createElement("video");
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    await new Promise((resolve, reject) => {
      const fail = () => reject(new Unshowable("no preview"));
      timer = setTimeout(fail, POSTER_MS_MAX);
      signal.addEventListener("abort", () => reject(signal.reason));
      video.onerror = fail;
      video.onseeked = resolve;
      video.onloadedmetadata = () => {
        if (video.videoWidth * video.videoHeight > PIXELS_MAX) fail();
        else video.currentTime = POSTER_AT_S;
      };
      Object.assign(video, { crossOrigin: "anonymous", muted: true, preload: "metadata", src });
    });
    return await squareOf(video);
  } finally {
    clearTimeout(timer);
    release(video);
  }
}

/** A video that is merely dropped holds its connection until it is collected. */
export function release(video: HTMLVideoElement): void {
  video.removeAttribute("src");
  video.load();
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
async function squareOf(source: ImageBitmapSource): Promise<string> {
  const bitmap = await createImageBitmap(source).catch(() => {
    throw new Unshowable("cannot be shown");
  });
  const { width, height } = bitmap;
  const side = Math.min(width, height);
  const small = Math.min(side, SIDE_PIXELS);
  const canvas = Object.assign(document.createElement("canvas"), { width: small, height: small });
  const pen = canvas.getContext("2d");
  if (pen !== null) {
    // JPEG has no transparency.
    Object.assign(pen, { fillStyle: "white", imageSmoothingQuality: "medium" });
    pen.fillRect(0, 0, small, small);
    pen.drawImage(bitmap, (width - side) / 2, (height - side) / 2, side, side, 0, 0, small, small);
  }
  bitmap.close();
  return canvas.toDataURL("image/jpeg", 0.8);
}
