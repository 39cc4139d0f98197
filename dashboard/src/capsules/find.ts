// Finds files by name, by date, by their words and by meaning, in all folders that a token may list.

import { useAnswer } from "../answer.ts";
import { call } from "../api.ts";
import type { EntryPage, TreeEntry } from "../entries.ts";
import type { Output, Schemas } from "../operations.ts";
import { isFolder, isProcessed } from "./path.ts";

const PAGE_ITEMS = 100;
/** Few of the files on a page may have the date. */
const DATED_ITEMS = 1_000;
const SIMILAR_MAX = 20;
/** A search by meaning gives the nearest files, however far they are. */
const SCORE_MIN = 0.2;

export type Found = Pick<TreeEntry, "path" | "size" | "revision"> & { content_type: string };

/** A plain value has no content type. */
function isFile(entry: TreeEntry): entry is TreeEntry & Found {
  return entry.content_type != null && !isFolder(entry.path) && !isProcessed(entry.path);
}

/** Whether `text` is a year, a month or a day, like `2022`, `2022-08` or `2022-08-14`. */
export function isPeriod(text: string): boolean {
  if (!/^(18|19|20)\d\d(-\d\d){0,2}$/.test(text)) return false;
  // A browser reads the 30th of February as a day in March.
  return new Date(text).toJSON()?.startsWith(text) ?? false;
}

/** The pictures and videos that were taken in a period. `onUnread` hears of those whose date is not known yet. */
export async function* byDate(
  folders: string[],
  taken: string,
  signal: AbortSignal,
  onUnread: (files: number) => void,
): AsyncGenerator<Found, void> {
  // The offset of that time, which may not be today's.
  const utc_offset_minutes = Math.round(0 - new Date(taken).getTimezoneOffset());
  for (const path of folders) {
    let after: string | null = null;
    do {
      signal.throwIfAborted();
      const page: Output<"query:media.list.v1"> = await call("query:media.list.v1", {
        path,
        recursive: true,
        taken,
        utc_offset_minutes,
        after,
        limit: DATED_ITEMS,
      });
      onUnread(page.pending);
      yield* page.items.map(({ capsule }) => capsule).filter((file) => !isProcessed(file.path));
      after = page.next ?? null;
    } while (after !== null);
  }
}

/** Files with `text` in their path or metadata, and then files whose path has its words in another order. */
export async function* byName(
  folders: string[],
  text: string,
  signal: AbortSignal,
): AsyncGenerator<Found, void> {
  // A Mac stores ü as a u and two dots.
  const folded = (it: string) => it.normalize("NFC").toLowerCase();
  const words = folded(text).split(/\s+/);
  const longest = words.reduce((one, other) => (other.length > one.length ? other : one));
  const seen = new Set<string>();
  for (const asked of words.length > 1 ? [text, longest] : [text]) {
    for await (const file of withText(folders, asked, signal)) {
      const fits = asked === text || words.every((it) => folded(file.path).includes(it));
      if (!fits || seen.has(file.path)) continue;
      seen.add(file.path);
      yield file;
    }
  }
}

/** The node scans a limited number of keys per page, so an empty page is not the end. */
async function* withText(
  folders: string[],
  text: string,
  signal: AbortSignal,
): AsyncGenerator<Found, void> {
  for (const path of folders) {
    let after: string | null = null;
    do {
      signal.throwIfAborted();
      const page: EntryPage = await call("query:vdfs.search.v1", {
        path,
        text,
        after,
        limit: PAGE_ITEMS,
      });
      yield* page.entries.filter(isFile);
      after = page.next ?? null;
    } while (after !== null);
  }
}

/** The papers of one folder that a search could not look into. */
export type Skipped = Pick<Schemas["WordMatches"], "unread_causes" | "faults">;

/** The papers that contain all words of `text`. `onSkipped` is called once for each folder. */
export async function* byWords(
  folders: string[],
  text: string,
  signal: AbortSignal,
  onSkipped: (skipped: Skipped) => void,
): AsyncGenerator<Found, void> {
  for (const path of folders) {
    let after: string | null = null;
    do {
      signal.throwIfAborted();
      const page: Output<"query:vdfs.search_words.v1"> = await call("query:vdfs.search_words.v1", {
        path,
        text,
        after,
        limit: PAGE_ITEMS,
      });
      if (after === null) onSkipped(page);
      yield* page.entries.filter(isFile);
      after = page.next ?? null;
    } while (after !== null);
  }
}

/** Whether the realm has this model. Undefined until the node has answered. */
export function useHasModel(model: "embeddings" | "ocr"): boolean | undefined {
  const { value } = useAnswer("query:models.list.v1");
  return value?.models.some(({ name, installed }) => name === model && installed);
}

/** The nearest first. */
export async function byMeaning(folders: string[], text: string): Promise<Found[]> {
  const all: Schemas["SimilarEntry"][] = [];
  for (const path of folders) {
    const { results } = await call("query:vdfs.search_similar.v1", {
      path,
      text,
      limit: 2 * SIMILAR_MAX,
    });
    all.push(...results.filter(({ score }) => score >= SCORE_MIN));
  }
  all.sort((one, other) => other.score - one.score);
  return all
    .map(({ entry }) => entry)
    .filter(isFile)
    .slice(0, SIMILAR_MAX);
}
