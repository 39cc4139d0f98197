// A tile of the grid: a picture, a video, or both halves of a Live Photo.

import type { Output } from "../operations.ts";
import { stemOf } from "./path.ts";
import type { Picture } from "./thumbnails.ts";

export type MediaItem = Output<"query:media.show.v1">;

export interface Photo extends Picture {
  id: string;
  /** The prefix of its policy. */
  policy: string | null;
  ms: number;
  takenFrom: MediaItem["taken_from"];
  /** The moving half of a Live Photo. */
  motion?: Photo;
}

/** Cameras reuse their names, so two files of one stem may be years apart. A day allows for time zones. */
const HALVES_APART_MS_MAX = 86_400_000;

/** Leaves out the fields that would only take memory. */
export function photoOf({ capsule, kind, taken, taken_from }: MediaItem): Photo {
  const { id, path, revision, size, transforms, result, failure, policy = null } = capsule;
  // A time without a zone is the camera's clock, and shows unchanged wherever the viewer is.
  const ms = Date.parse(taken);
  const photo: Photo = {
    id,
    path,
    revision,
    size,
    transforms,
    policy,
    kind,
    ms,
    takenFrom: taken_from,
  };
  if (Number.isNaN(ms)) {
    photo.ms = capsule.modified_us / 1_000;
    photo.takenFrom = "upload-time";
  }
  if (result) photo.result = result;
  if (failure != null) photo.failure = failure;
  return photo;
}

export function isGuessed({ takenFrom }: Photo): boolean {
  return takenFrom === "file-time" || takenFrom === "upload-time";
}

/** The files behind a tile. */
export function filesOf(photo: Photo): Photo[] {
  return photo.motion ? [photo, photo.motion] : [photo];
}

/** Joins the halves of Live Photos, and sorts the tiles. */
export function tilesOf(files: Photo[]): Photo[] {
  const videos = new Map(
    files.filter(({ kind }) => kind === "video").map((it) => [stemOf(it.path), it]),
  );
  const joined = new Set<Photo>();
  const tiles = files.map((file) => {
    const motion = file.kind === "picture" ? videos.get(stemOf(file.path)) : undefined;
    if (motion === undefined || joined.has(motion) || areApart(file, motion)) return file;
    joined.add(motion);
    return { ...file, motion };
  });
  return tiles.filter((tile) => !joined.has(tile)).sort(newestFirst);
}

function areApart(one: Photo, other: Photo): boolean {
  const areKnown = one.takenFrom === "camera" && other.takenFrom === "camera";
  return areKnown && Math.abs(one.ms - other.ms) > HALVES_APART_MS_MAX;
}

export function newestFirst(one: Photo, other: Photo): number {
  return other.ms - one.ms || (one.path < other.path ? 1 : -1);
}
