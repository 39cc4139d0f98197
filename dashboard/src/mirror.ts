// All entries below a folder. The mirror lists them once, and then asks only for changed entries.

import { Away, call, isKind } from "./api.ts";
import { Cell } from "./cell.ts";
import { type EntryPage, ownerOf, type TreeEntry } from "./entries.ts";
import { Fallback } from "./fallback.ts";
import { asError, sleep } from "./live.ts";
import { firstOf } from "./signals.ts";
import { inSlot, listen } from "./stream.ts";
import { number } from "./words.ts";

const ENTRIES_MAX = 100_000;
const PAGE_ITEMS = 1_000;
/** A question about one entry takes about as long as this many entries of a list. */
const LISTED_PER_QUESTION = 20;
const GATHER_MS = 200;
const RETRY_MS = 2_000;
/** The pause after a refusal, and between the lists of a window that gets no stream. */
const LIST_EVERY_MS = 15_000;

export interface Mirrored<T> {
  /** Null until the first list is whole: sums of a part would be wrong. */
  items: T[] | null;
  /** The entries of the first list that have come so far. */
  listed: number;
  error: Error | null;
}

export class Mirror<T> {
  readonly shown = new Cell<Mirrored<T>>({ items: null, listed: 0, error: null });
  private items = new Map<string, T>();
  /** Paths that the node has reported, each with the number of its last report. */
  private readonly changed = new Map<string, number>();
  private reports = 0;
  private isListed = false;
  /** The log entry at which the next watch begins. */
  private from = 0;

  constructor(
    private readonly folder: string,
    private readonly itemOf: (entry: TreeEntry) => T,
  ) {}

  /** Keeps `shown` up to date until `signal` aborts. The next call resumes from there. */
  async follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      let pause = LIST_EVERY_MS;
      try {
        if (await inSlot(() => this.watch(signal))) pause = RETRY_MS;
        else await this.list(signal);
      } catch (error) {
        if (signal.aborted) return;
        // The log was cut or restored since the last watch.
        const isGap = this.isListed && (isKind(error, "not-found") || isKind(error, "conflict"));
        if (!(error instanceof Away)) this.isListed = false;
        if (isGap) continue;
        if (error instanceof Away || isKind(error, "unavailable")) pause = RETRY_MS;
        this.shown.value = { ...this.shown.value, error: asError(error) };
      }
      await sleep(pause, signal);
    }
  }

  /** The list begins after the watch, so no change falls between them. */
  private watch(outer: AbortSignal): Promise<void> {
    const stop = new AbortController();
    const signal = firstOf(outer, stop.signal);
    const query = new URLSearchParams({ prefix: this.folder });
    if (this.isListed) query.set("from", String(this.from));
    return new Promise<void>((resolve, reject) => {
      listen(`/v1/watch?${query}`, signal, {
        beginsIdle: true,
        fallback: new Fallback(LIST_EVERY_MS, (silence) => this.list(silence)),
        onOpen: (headers) => {
          if (!this.isListed) this.from = Number(headers.get("althing-index")) + 1;
          this.keepUp(signal).catch(reject);
        },
        onEvent: ({ data }) => this.note(JSON.parse(data)),
      }).then(resolve, reject);
    }).finally(() => stop.abort());
  }

  private note({ key, modify }: { key?: string; modify: number }): void {
    // The same log entry may have changed more keys.
    this.from = modify;
    const path = ownerOf(key ?? "");
    if (path.startsWith(this.folder)) this.changed.set(path, ++this.reports);
  }

  private async keepUp(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const due = new Map(this.changed);
      const areMany = due.size * LISTED_PER_QUESTION > Math.max(this.items.size, PAGE_ITEMS);
      if (!this.isListed || areMany) await this.list(signal);
      else if (due.size > 0 || this.shown.value.error) await this.renew(due.keys(), signal);
      this.isListed = true;
      for (const [path, report] of due) {
        if (this.changed.get(path) === report) this.changed.delete(path);
      }
      await sleep(GATHER_MS, signal);
    }
  }

  private async list(signal: AbortSignal): Promise<void> {
    const items = new Map<string, T>();

    let after: string | null = null;
    do {
      const page: EntryPage = await call("query:vdfs.list_entries.v1", {
        path: this.folder,
        recursive: true,
        limit: PAGE_ITEMS,
        after,
      });
      signal.throwIfAborted();
      for (const entry of page.entries) items.set(entry.path, this.itemOf(entry));
      this.checkSize(items);
      this.shown.value = { ...this.shown.value, listed: items.size };
      after = page.next ?? null;
    } while (after !== null);
    this.items = items;
    this.show();
  }

  private async renew(paths: Iterable<string>, signal: AbortSignal): Promise<void> {
    for (const path of paths) {
      const entry = await call("query:vdfs.get_entry.v1", { entry: path }).catch(asError);
      signal.throwIfAborted();
      // A token may have the grant to list, and none to get.
      if (isKind(entry, "denied")) return this.list(signal);
      if (isKind(entry, "not-found") || isKind(entry, "invalid")) this.items.delete(path);
      else if (entry instanceof Error) throw entry;
      else this.items.set(path, this.itemOf(entry));
    }
    this.checkSize(this.items);
    this.show();
  }

  private checkSize({ size }: Map<string, T>): void {
    if (size <= ENTRIES_MAX) return;
    throw new Error(
      `${this.folder} has more than ${number(ENTRIES_MAX)} files, which is too many for this page. Use the command line.`,
    );
  }

  private show(): void {
    this.shown.value = { items: [...this.items.values()], listed: this.items.size, error: null };
  }
}
