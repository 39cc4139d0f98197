// All pictures and videos of a folder, the newest first. The node lists by name, so the page must read the whole list.

import { call } from "../api.ts";
import { Cell } from "../cell.ts";
import { applied, asError, link } from "../live.ts";
import type { Output } from "../operations.ts";
import { token } from "../session.ts";
import { CAPSULES_MAX, PAGE_ITEMS } from "./listing.ts";
import { isProcessed } from "./path.ts";
import { newestFirst, type Photo, photoOf, tilesOf } from "./photo.ts";
import { isOver, uploads } from "./uploads.ts";

const PAUSE_MIN_MS = 1_000;
/** The realm changes all the time. So many times as long as a list took, the page asks for no other. */
const PAUSE_FACTOR = 20;

interface Scope {
  folder: string;
  /** Whether the subfolders count too. */
  recursive: boolean;
}

export interface Contents {
  photos: Photo[];
  folders: string[];
  /** The number of files that are neither pictures nor videos. */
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
  private isFollowed = false;

  private constructor(private readonly scope: Scope) {}

  /** The last album stays, for the way back from the page of a picture. */
  static of(scope: Scope): Album {
    if (last?.scope.folder !== scope.folder || last.scope.recursive !== scope.recursive) {
      last = new Album(scope);
    }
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
    this.isFollowed = true;
    void this.list();
    return () => {
      this.isFollowed = false;
      this.turn += 1;
      clearInterval(clock);
      for (const stop of stops) stop();
    };
  }

  /** Takes away at once the tiles that this person has moved or deleted. */
  static drop(paths: string[]): void {
    const gone = new Set(paths);
    last?.change((photos) => photos.filter(({ path }) => !gone.has(path)));
  }

  /** Lists the open album again, after a change by this person. */
  static refresh(): void {
    if (last?.isFollowed) void last.list();
  }

  add(photo: Photo): void {
    this.change((photos) =>
      [...photos.filter(({ path }) => path !== photo.path), photo].sort(newestFirst),
    );
  }

  /** A list that is under way may not have the change, so a new list begins. */
  private change(edit: (photos: Photo[]) => Photo[]): void {
    const { contents } = this.shown.value;
    if (contents !== null) this.show({ contents: { ...contents, photos: edit(contents.photos) } });
    Album.refresh();
  }

  private async list(): Promise<void> {
    const { folder, recursive } = this.scope;
    const turn = ++this.turn;
    const begunMs = Date.now();
    this.dueMs = Number.POSITIVE_INFINITY;
    this.isStale = false;
    const files: Photo[] = [];
    const folders: string[] = [];
    let others = 0;
    let after: string | null = null;
    try {
      do {
        const page: Output<"query:media.list.v1"> = await call("query:media.list.v1", {
          path: folder,
          recursive,
          after,
          limit: PAGE_ITEMS,
        });
        if (turn !== this.turn) return;
        files.push(
          ...page.items
            .map(photoOf)
            .filter(({ path }) => isProcessed(folder) || !isProcessed(path)),
        );
        folders.push(...page.folders);
        others += page.others;
        // A guest has no live updates that would announce the dates.
        this.isStale ||= page.pending > 0;
        if (this.shown.value.contents === null) this.show({ listed: files.length + others });
        after = page.next ?? null;
      } while (after !== null && files.length + folders.length < CAPSULES_MAX);
      this.show({
        contents: { photos: tilesOf(files), folders, others, isCut: after !== null },
        error: null,
      });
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
