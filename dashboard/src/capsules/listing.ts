import { call } from "../api.ts";
import type { Capsule, Listing } from "./types.ts";

export const CAPSULES_MAX = 100_000;
export const PAGE_ITEMS = 1_000;

/** The files of a folder that the token sees. A change may be based on them, so the list is the latest. */
export async function* filesIn(
  folder: string,
  { recursive }: { recursive: boolean },
): AsyncGenerator<Capsule, void> {
  let after: string | null = null;
  do {
    const page: Listing = await call(
      "query:capsule.list.v1",
      { prefix: folder, recursive, after, limit: PAGE_ITEMS },
      "linearizable",
    );
    yield* page.capsules;
    after = page.next ?? null;
  } while (after !== null);
}

/** The next page that has a file, with the subfolders that come before it. */
export async function pageOfFiles(
  prefix: string,
  after: string | null,
  limit: number,
): Promise<Listing> {
  const page = await call("query:capsule.list.v1", { prefix, after, limit });
  if (page.capsules.length > 0 || !page.next) return page;
  const rest = await pageOfFiles(prefix, page.next, limit);
  return { ...rest, folders: [...page.folders, ...rest.folders] };
}
