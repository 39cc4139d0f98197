// Loads the part of a folder's timeline that is on the screen, and keeps it up to date.

import { call, type Freshness } from "../api.ts";
import { Cell } from "../cell.ts";
import { applied, asError, link } from "../live.ts";
import type { Input } from "../operations.ts";
import { token } from "../session.ts";
import { PAGE_ITEMS } from "./listing.ts";
import type { Photo } from "./photo.ts";
import {
  firstMissing,
  localClock,
  positionOf,
  positionsIn,
  type Span,
  type Timeline,
  withPage,
} from "./timeline.ts";
import { isOver, uploads } from "./uploads.ts";

const PAUSE_MIN_MS = 1_000;
const PAUSE_MAX_MS = 10_000;
/** The realm changes all the time, so the pause after a check is this many times its duration. */
const PAUSE_FACTOR = 20;
/** Tiles that are loaded on each side of the wanted ones. */
const MARGIN_TILES = 50;
/** The viewer loads more when fewer tiles than this are left on one side. */
const VIEWER_TILES = 10;

type Paging = Pick<Input<"query:media.timeline.v1">, "offset" | "around" | "limit">;

export interface Scope {
  folder: string;
  /** Whether the subfolders count too. */
  recursive: boolean;
  only?: Input<"query:media.timeline.v1">["only"];
}

interface Shown {
  timeline: Timeline | null;
  /** The viewer's path, once the node has said that no tile has it. */
  absent: string | null;
  error: Error | null;
}

let last: Album | null = null;
token.watch(() => {
  last = null;
});

export class Album {
  readonly shown = new Cell<Shown>({ timeline: null, absent: null, error: null });
  /** The photos that this person has selected, by path. A new version unloads those off the screen. */
  readonly picked = new Cell<ReadonlyMap<string, Photo>>(new Map());
  private onScreen: Span = { first: 0, end: MARGIN_TILES };
  private viewed: string | null = null;
  /** The number of the load that counts. */
  private turn = 0;
  private dueMs = 0;
  private isLoading = false;
  private isStale = true;
  private isFollowed = false;

  private constructor(private readonly scope: Scope) {}

  /** The last album stays, for the way back from the page of a picture. */
  static of(scope: Scope): Album {
    const { folder, recursive, only } = scope;
    if (
      last?.scope.folder !== folder ||
      last.scope.recursive !== recursive ||
      last.scope.only !== only
    ) {
      last = new Album(scope);
    }
    return last;
  }

  /** Forgets the tiles that this person has moved or deleted. */
  static drop(paths: string[]): void {
    if (last === null) return;
    const gone = new Set(paths);
    last.picked.value = new Map([...last.picked.value].filter(([path]) => !gone.has(path)));
    Album.refresh();
  }

  /** Updates the open album after a change by this person, which a load under way may lack. */
  static refresh(): void {
    if (last?.isFollowed) void last.load("linearizable");
  }

  /** Keeps `shown` up to date, until the function that it returns is called. */
  follow(): () => void {
    const age = () => {
      this.isStale = true;
    };
    const clock = setInterval(() => {
      if (this.isLoading || document.visibilityState !== "visible") return;
      if (this.isStale && Date.now() >= this.dueMs) void this.load("local");
      else this.loadMissing();
    }, PAUSE_MIN_MS / 4);
    const afterUploads = () => uploads.value.every(isOver) && void this.load("local");
    const stops = [applied.watch(age), link.watch(age), uploads.watch(afterUploads)];
    this.isFollowed = true;
    void this.load("local");
    return () => {
      this.isFollowed = false;
      this.turn += 1;
      clearInterval(clock);
      for (const stop of stops) stop();
    };
  }

  scrollTo(span: Span): void {
    this.onScreen = span;
    this.loadMissing();
  }

  /** While the viewer is open, the album follows its photo instead of the grid. */
  view(path: string | null): void {
    this.viewed = path;
    this.show({ absent: null });
    this.loadMissing();
  }

  /** Loads the photos in `span` for a selection. Fails if they may not be those that the person saw. */
  async pick(seen: Timeline, span: Span): Promise<Photo[]> {
    let timeline = seen;
    let offset = firstMissing(timeline, span);
    while (offset !== undefined) {
      const limit = Math.min(PAGE_ITEMS, span.end - offset);
      timeline = await this.fetch(timeline, { offset, limit }, "local");
      if (timeline.version !== seen.version || !timeline.photos.has(offset)) {
        Album.refresh();
        throw new Error("The folder has just changed. Select the pictures again.");
      }
      offset = firstMissing(timeline, span);
    }
    if (timeline !== seen && this.shown.value.timeline?.version === seen.version)
      this.show({ timeline });
    const photos = positionsIn(span).flatMap((at) => timeline.photos.get(at) ?? []);
    this.remember(photos);
    return photos;
  }

  private remember(photos: Photo[]): void {
    const picked = new Map(this.picked.value);
    for (const photo of photos) picked.set(photo.path, photo);
    this.picked.value = picked;
  }

  private loadMissing(): void {
    const { timeline, error } = this.shown.value;
    const isIdle = this.isFollowed && !this.isLoading && error === null;
    if (isIdle && this.missingFrom(timeline) !== null) void this.load("local");
  }

  /** The page that the screen needs, or null if `timeline` has it. */
  private missingFrom(timeline: Timeline | null): Paging | null {
    if (this.viewed !== null) {
      const around = { around: this.viewed, limit: 2 * MARGIN_TILES };
      const at = timeline && positionOf(timeline, this.viewed);
      if (timeline === null || at === null) return around;
      const near = { first: at - VIEWER_TILES, end: at + VIEWER_TILES };
      return firstMissing(timeline, near) === undefined ? null : around;
    }
    if (timeline && firstMissing(timeline, this.onScreen) === undefined) return null;
    const offset = Math.max(0, this.onScreen.first - MARGIN_TILES);
    return { offset, limit: Math.min(PAGE_ITEMS, this.onScreen.end + MARGIN_TILES - offset) };
  }

  /** If no tile is missing, asks only for the version. A new one shows once its tiles are there. */
  private async load(read: Freshness): Promise<void> {
    const turn = ++this.turn;
    const begunMs = Date.now();
    this.isLoading = true;
    this.isStale = false;
    try {
      let { timeline } = this.shown.value;
      if (this.missingFrom(timeline) === null)
        timeline = await this.fetch(timeline, { limit: 0 }, read);
      const paging = this.missingFrom(timeline);
      if (paging !== null) timeline = await this.fetch(timeline, paging, read);
      if (turn !== this.turn || timeline === null) return;
      this.accept(timeline, paging?.around ?? null);
    } catch (error) {
      if (turn !== this.turn) return;
      this.isStale = true;
      this.show({ error: asError(error) });
    }
    const pauseMs = Math.min(PAUSE_MAX_MS, PAUSE_FACTOR * (Date.now() - begunMs));
    this.dueMs = Date.now() + Math.max(PAUSE_MIN_MS, pauseMs);
    this.isLoading = false;
  }

  private accept(loaded: Timeline, sought: string | null): void {
    const known = this.shown.value.timeline;
    // A selection may have loaded more tiles meanwhile.
    const kept = known?.version === loaded.version ? known.photos : [];
    const timeline =
      loaded === known ? loaded : { ...loaded, photos: new Map([...kept, ...loaded.photos]) };
    // A guest has no live updates that would announce the dates.
    this.isStale ||= timeline.summary.pending > 0;
    if (timeline !== known) {
      this.remember(
        [...timeline.photos.values()].filter(({ path }) => this.picked.value.has(path)),
      );
    }
    const isAbsent = sought === this.viewed && positionOf(timeline, sought) === null;
    this.show({ timeline, absent: isAbsent ? sought : null, error: null });
  }

  private async fetch(known: Timeline | null, paging: Paging, read: Freshness): Promise<Timeline> {
    const input = {
      ...paging,
      path: this.scope.folder,
      recursive: this.scope.recursive,
      ...(this.scope.only && { only: this.scope.only }),
      ...localClock(),
      known_version: known?.version ?? null,
    };
    return withPage(known, await call("query:media.timeline.v1", input, read));
  }

  private show(news: Partial<Shown>): void {
    this.shown.value = { ...this.shown.value, ...news };
  }
}
