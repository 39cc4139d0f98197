// Questions to the contract `zfs`.

import { type Answered, useAsked } from "../answer.ts";
import { call } from "../api.ts";
import { type JsonObject, write } from "../json.ts";
import { count, size } from "../words.ts";

export const ZFS = "zfs";

/** A dataset like `photos`, or a snapshot like `photos@monday`. */
export interface Volume {
  name: string;
  files: number;
  bytes: number;
  created_us: number;
}

export interface Difference {
  name: string;
  change: "added" | "removed" | "changed";
}

export interface Paged<T> {
  items: T[];
  next?: string;
}

/** One page of a query. The answer stays up to date. */
export function useZfs<T>(method: string, args: JsonObject): Answered<Paged<T>> {
  const input = { program: ZFS, method, args };
  const ask = () => call<{ output: Paged<T> }>("query:program.query.v1", input);
  return useAsked(write(input), async () => (await ask()).output);
}

export function folderOf(volume: string): string {
  return `/${ZFS}/${volume}/`;
}

export function contentsOf({ files, bytes }: Volume): string {
  return `${count(files, "file")}, ${size(bytes)}`;
}
