// The titles that the node has: one answer for all parts of the page.

import { useEffect } from "preact/hooks";
import { useAccess } from "../access.ts";
import { refreshAll, usePolled } from "../answer.ts";
import { call } from "../api.ts";
import { Cell, useCell } from "../cell.ts";
import type { Input } from "../operations.ts";
import { NONE, Titles } from "./titles.ts";

const LIST = "query:title.list.v1";
const POLL_EVERY_MS = 5_000;

export type NewTitle = Input<"action:title.set.v1">;

export const titles = new Cell(new Titles());

/** Keeps `titles` up to date while the calling component is shown. A token that may not read them has none. */
export function useFollowedTitles(): void {
  const isAllowed = useAccess().may("status");
  const ask = async () => (isAllowed ? call(LIST) : NONE);
  const { value } = usePolled(`${LIST} if ${isAllowed}`, ask, { everyMs: POLL_EVERY_MS });
  useEffect(() => {
    titles.value = new Titles(value ?? NONE);
  }, [value]);
}

export function useTitles(): Titles {
  return useCell(titles);
}

export function forgetTitles(): void {
  titles.value = new Titles();
}

/** Names things that were just created. They work without a title and can be renamed, so this never fails. */
export async function nameNew(...all: NewTitle[]): Promise<void> {
  for (const title of all) await call("action:title.set.v1", title).catch(() => {});
  refreshAll();
}
