// A tile of the grid: a picture, a video, or both halves of a Live Photo.

import type { Output, Schemas } from "../operations.ts";
import type { Picture } from "./thumbnails.ts";

export type MediaItem = Output<"query:media.show.v1">;

interface MediaFile extends Picture {
  id: string;
  /** The prefix of its policy. */
  policy: string | null;
}

export interface Photo extends MediaFile {
  ms: number;
  /** Whether the time of day in `ms` means nothing. */
  isDayOnly: boolean;
  /** The make and the model. */
  camera: string | null;
  /** If the date is a guess, its source in words. */
  guessedFrom: string | null;
  /** The number of other files in the timeline with the same content. */
  copies: number;
  /** The moving half of a Live Photo. */
  motion?: MediaFile;
}

export function photoOf({
  item,
  motion,
  copies,
}: Omit<Schemas["TimelineTile"], "position">): Photo {
  // A time without a zone is the camera's clock, and shows unchanged wherever the viewer is.
  // Browsers cannot parse a leap second.
  const ms = Date.parse(item.taken.replace(":60", ":59"));
  const photo: Photo = {
    ...fileOf(item),
    ms,
    isDayOnly: item.day_only === true,
    camera: item.camera ?? null,
    guessedFrom: guessedFrom(item),
    copies,
  };
  if (motion) photo.motion = fileOf(motion);
  return photo;
}

/** Leaves out the fields that would only take memory. */
function fileOf({ capsule, kind }: MediaItem): MediaFile {
  const { id, path, revision, size, transforms, result, failure, policy = null } = capsule;
  const file: MediaFile = { id, path, revision, size, transforms, policy, kind };
  if (result) file.result = result;
  if (failure != null) file.failure = failure;
  return file;
}

function guessedFrom({ taken_from, taken_detail }: MediaItem): string | null {
  if (taken_detail === "name") return "the file's name";
  if (taken_from === "file-time") return "the file's time";
  return taken_from === "upload-time" ? "the upload" : null;
}

/** The files behind a tile. */
export function filesOf(photo: Photo): MediaFile[] {
  return photo.motion ? [photo, photo.motion] : [photo];
}
