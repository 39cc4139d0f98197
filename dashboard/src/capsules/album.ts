// All pictures of one folder, the newest first. The node lists by name, so the page must read the whole list.

import { call } from "../api.ts";
import { Cell } from "../cell.ts";
import { applied, asError, link } from "../live.ts";
import { token } from "../session.ts";
import { isPicture } from "./content.ts";
import { timeOf } from "./taken.ts";
import type { Picture } from "./thumbnails.ts";
import type { Capsule, Listing } from "./types.ts";
import { isOver, uploads } from "./uploads.ts";

export const CAPSULES_MAX = 100_000;
const PAGE_ITEMS = 1_000;
const PAUSE_MIN_MS = 1_000;
/** The realm changes all the time. So many times as long as a list took, the page asks for no other. */
const PAUSE_FACTOR = 20;

export interface Photo extends Picture {
  id: string;
  ms: number;
}

export interface Contents {
  photos: Photo[];
  folders: string[];
  /** The number of files that are not pictures. */
  others: number;
  /** Whether the folder has more than `CAPSULES_MAX` items. */
  isCut: boolean;
}

interface Shown {
  /** Null until the first list is whole: each further page could move all pictures. */
  contents: Contents | null;
  listed: number;
  error: Error | null;
}

let last: Album | null = null;
token.watch(() => {
  last = null;
});

export class Album {
  readonly shown = new Cell<Shown>({ contents: null, listed: 0, error: null });
  /** The number of the list that counts. */
  private turn = 0;
  /** Infinite while a list is under way. */
  private dueMs = 0;
  private isStale = true;

  private constructor(private readonly folder: string) {}

  /** The last album stays, for the way back from the page of a picture. */
  static of(folder: string): Album {
    if (last?.folder !== folder) last = new Album(folder);
    return last;
  }

  /** Keeps `shown` up to date, until the function that it returns is called. */
  follow(): () => void {
    const age = () => {
      this.isStale = true;
    };
    const clock = setInterval(() => {
      const isDue = this.isStale && Date.now() >= this.dueMs;
      if (isDue && document.visibilityState === "visible") void this.list();
    }, PAUSE_MIN_MS / 4);
    const afterUploads = () => uploads.value.every(isOver) && void this.list();
    const stops = [applied.watch(age), link.watch(age), uploads.watch(afterUploads)];
    void this.list();
    return () => {
      this.turn += 1;
      clearInterval(clock);
      for (const stop of stops) stop();
    };
  }

  /** Shows this person's change at once. A list that is under way may not have it, so a new list begins. */
  change(photo: Photo, isThere: boolean): void {
    const { contents } = this.shown.value;
    if (contents === null) return;
    const photos = contents.photos.filter(({ path }) => path !== photo.path);
    if (isThere) photos.push(photo);
    this.show({ contents: { ...contents, photos: photos.sort(newestFirst) } });
    void this.list();
  }

  private async list(): Promise<void> {
    const [turn, begunMs] = [++this.turn, Date.now()];
    [this.dueMs, this.isStale] = [Number.POSITIVE_INFINITY, false];
    const contents: Contents = { photos: [], folders: [], others: 0, isCut: false };
    try {
      let [after, listed]: [string | null, number] = [null, 0];
      do {
        const page: Listing = await call("query:capsule.list.v1", {
          prefix: this.folder,
          after,
          limit: PAGE_ITEMS,
        });
        if (turn !== this.turn) return;
        const files = page.capsules.filter(({ path }) => path !== this.folder);
        const photos = files.filter(isPicture).map(photoOf);
        contents.photos.push(...photos);
        contents.folders.push(...page.folders);
        contents.others += files.length - photos.length;
        listed += page.capsules.length + page.folders.length;
        if (this.shown.value.contents === null) this.show({ listed });
        after = page.next ?? null;
      } while (after !== null && listed < CAPSULES_MAX);
      contents.photos.sort(newestFirst);
      this.show({ contents: { ...contents, isCut: after !== null }, error: null });
      this.dueMs = Date.now() + Math.max(PAUSE_MIN_MS, PAUSE_FACTOR * (Date.now() - begunMs));
    } catch (error) {
      if (turn !== this.turn) return;
      this.show({ error: asError(error) });
      this.dueMs = Date.now() + PAUSE_MIN_MS;
    }
  }

  private show(news: Partial<Shown>): void {
    this.shown.value = { ...this.shown.value, ...news };
  }
}

/** Leaves out the fields that would only take memory. */
function photoOf(capsule: Capsule): Photo {
  const { id, path, revision, size, transforms, result, failure } = capsule;
  const photo = { id, path, revision, size, transforms, ms: timeOf(capsule) };
  return { ...photo, ...(result && { result }), ...(failure != null && { failure }) };
}

function newestFirst(one: Photo, other: Photo): number {
  return other.ms - one.ms || (one.path < other.path ? 1 : -1);
}
