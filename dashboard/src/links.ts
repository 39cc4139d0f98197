// Shared links, in words.

import { useAccess } from "./access.ts";
import { type Answered, useAnswer, usePolled } from "./answer.ts";
import { call } from "./api.ts";
import type { Schemas } from "./operations.ts";
import { count } from "./words.ts";

export type SharedLink = Schemas["SharedLink"];

/** The links that show `folder` or something in it. */
export function useLinks(folder: string): Answered<Schemas["SharedLinks"]> {
  return useAnswer("query:share.list.v1", { path: folder });
}

/** The links into all folders of the token, which may be unable to list the top. */
export function useAllLinks(): Answered<Schemas["SharedLinks"]> {
  const folders = useAccess().foldersIn("/");
  return usePolled(`the links in ${JSON.stringify(folders)}`, async () => {
    const lists = await Promise.all(folders.map((path) => call("query:share.list.v1", { path })));
    const byId = new Map<string, SharedLink>();
    for (const link of lists.flatMap((list) => list.links)) {
      const paths = new Set([...(byId.get(link.id)?.paths ?? []), ...link.paths]);
      byId.set(link.id, { ...link, paths: [...paths] });
    }
    return { links: [...byId.values()] };
  });
}

/** Names the folders among `paths`, and counts the files of each other folder. */
export function summaryOf(paths: string[]): string[] {
  const folders = paths.filter((path) => path.endsWith("/"));
  const files = new Map<string, string[]>();
  for (const path of paths.filter((it) => !it.endsWith("/"))) {
    const folder = path.slice(0, path.lastIndexOf("/") + 1);
    files.set(folder, [...(files.get(folder) ?? []), path]);
  }
  const counted = [...files].flatMap(([folder, within]) =>
    within.length === 1 ? within : `${count(within.length, "file")} in ${folder}`,
  );
  return [...folders, ...counted];
}

export function contentsOf({ paths, former_paths, positions, has_ended }: SharedLink): string {
  const former = summaryOf(former_paths ?? []).join(", ");
  if (has_ended) return `Shows nothing now${former && ` (was ${former})`}`;
  const contents = summaryOf(paths).join(", ") || "private files";
  return `Can view ${contents}${positions ? ", with positions" : ""}`;
}
