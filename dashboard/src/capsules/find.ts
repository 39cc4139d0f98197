// Finds files by name and by meaning, in all folders that a token may list.

import { useAnswer } from "../answer.ts";
import { call } from "../api.ts";
import type { EntryPage, TreeEntry } from "../entries.ts";
import type { Schemas } from "../operations.ts";

const PAGE_ITEMS = 100;
const SIMILAR_MAX = 20;
/** A search by meaning gives the nearest files, however far they are. */
const SCORE_MIN = 0.2;

/** An entry that is a file. A plain value has no content type. */
export type Found = TreeEntry & { content_type: string };

/** Each picture below `/photos` would come a second time, as its thumbnail. */
function isFile(entry: TreeEntry): entry is Found {
  return entry.content_type != null && !/^\/processed_photos\/|\/$/.test(entry.path);
}

/** Files with `text` in their path or metadata, and then files whose path has its words in another order. */
export async function* byName(
  folders: string[],
  text: string,
  signal: AbortSignal,
): AsyncGenerator<Found, void> {
  // A Mac stores ü as a u and two dots.
  const forms = (it: string) => [it.normalize("NFC"), it.normalize("NFD")];
  const folded = (it: string) => it.normalize("NFC").toLowerCase();
  const words = folded(text).split(/\s+/);
  const longest = words.reduce((one, other) => (other.length > one.length ? other : one));
  const [whole, seen] = [forms(text), new Set<string>()];
  for (const asked of new Set([...whole, ...(words.length > 1 ? forms(longest) : [])])) {
    for await (const file of withText(folders, asked, signal)) {
      const fits = whole.includes(asked) || words.every((it) => folded(file.path).includes(it));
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

/** Whether the realm has the embedding model. Undefined until the node has answered. */
export function useHasModel(): boolean | undefined {
  const { value } = useAnswer("query:models.list.v1");
  return value?.models.some(({ name, installed }) => name === "embeddings" && installed);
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
