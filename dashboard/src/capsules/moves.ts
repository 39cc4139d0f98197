// Plans a move by the rules of `althing file mv`: it replaces nothing, and opens no private folder as a whole.

import { Access } from "../access.ts";
import { call } from "../api.ts";
import type { Output } from "../operations.ts";
import { number } from "../words.ts";
import { type Choice, filesOfChoice } from "./choice.ts";
import { filesIn, PAGE_ITEMS } from "./listing.ts";
import { folderOf, isFolder } from "./path.ts";

const NAMED_MAX = 5;

export interface Move {
  path: string;
  to: string;
}

/** Why `choice` cannot go to the folder `target`, as far as the paths and the grants tell. */
export function obstacleTo(
  { folder, files }: Choice,
  target: string,
  access: Access,
): string | null {
  if (/\/(\.{0,2}|\s+)\//.test(target)) return "Each folder in the path needs a name.";
  if (!access.may("put", target)) return `This token may not add files to ${target}.`;
  if (files !== undefined || target === folder) return null;
  if (target.startsWith(folder)) return "A folder cannot move into itself.";
  const opened = access.privateFolders.find(
    (it) => it.startsWith(folder) && !access.isPrivate(target + it.slice(folder.length)),
  );
  if (opened === undefined) return null;
  return `${opened} is private, and its new place is not. An owner must first make that private, with althing private add.`;
}

/** A folder would be mixed with another one. No step sorts their files apart again, so the person must agree. */
export class WouldMerge extends Error {
  constructor(readonly target: string) {
    super(
      `Nothing was moved, because ${target} has files already. If you merge the folders, whoever sees ${target}, also by a shared link, sees these files too.`,
    );
  }
}

/** Chosen files go into `target`. A whole folder becomes `target`. */
export async function planMoves(
  choice: Choice,
  target: string,
  { mayMerge }: { mayMerge: boolean },
): Promise<Move[]> {
  // The page's own copy of the rights may be old, or missing.
  const access = new Access(await call("query:access.key.v1", {}, "linearizable"));
  const obstacle = obstacleTo(choice, target, access);
  if (obstacle !== null) throw new Error(obstacle);
  const isWhole = choice.files === undefined;
  const chosen = (await filesOfChoice(choice)).map(({ path }) => path);
  const companions = !isWhole && access.isPrivate(target) ? await companionsOf(chosen) : [];
  const moves = [...new Set([...chosen, ...companions])]
    .map((path) => {
      const base = isWhole ? choice.folder : folderOf(path);
      return { path, to: target + path.slice(base.length) };
    })
    .filter(({ path, to }) => path !== to && to !== "/");

  const wanted = new Set<string>();
  const taken = new Set<string>();
  for (const { to } of moves) {
    if (wanted.has(to)) taken.add(to);
    if (!isFolder(to)) wanted.add(to);
  }
  let hasFiles = false;
  if (access.may("list", target)) {
    for await (const { path } of filesIn(target, { recursive: isWhole })) {
      if (wanted.has(path)) taken.add(path);
      hasFiles ||= !isFolder(path);
    }
  }
  if (taken.size > 0) throw inTheWay([...taken]);
  if (isWhole && hasFiles && !mayMerge) throw new WouldMerge(target);
  return moves;
}

/** The JSON or XMP file beside a hidden photo would still tell its name, its time and its position. */
async function companionsOf(photos: string[]): Promise<string[]> {
  const all: string[] = [];
  for (let at = 0; at < photos.length; at += PAGE_ITEMS) {
    const paths = photos.slice(at, at + PAGE_ITEMS);
    all.push(...(await call("query:media.companions.v1", { paths }, "linearizable")).paths);
  }
  return all;
}

function inTheWay(taken: string[]): Error {
  const more = taken.length > NAMED_MAX ? ` and ${number(taken.length - NAMED_MAX)} more` : "";
  const named = taken.slice(0, NAMED_MAX).join(", ") + more;
  return new Error(
    `Nothing was moved, because ${named} would be replaced. Choose another folder, or rename first.`,
  );
}

/** Whether a move into a private folder may have left versions of its files where others can restore them. */
export async function leavesVersions(folder: string, moved: string[]): Promise<boolean> {
  const paths = new Set(moved);
  let after: string | null = null;
  do {
    const page: Output<"query:trash.list.v1"> = await call("query:trash.list.v1", {
      path: folder,
      after,
      limit: PAGE_ITEMS,
    });
    if (page.versions.some(({ path }) => paths.has(path))) return true;
    after = page.next ?? null;
  } while (after !== null);
  return false;
}
