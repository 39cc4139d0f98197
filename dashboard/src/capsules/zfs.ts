// Questions to the contract `zfs`.

import { type Answered, usePolled } from "../answer.ts";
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

/** One page of a query, kept up to date. The contract defines `T`, so no generated type checks it. */
export function useZfs<T>(method: string, args: JsonObject): Answered<Paged<T>> {
  const ask = async () => {
    const answer = await call("query:program.query.v1", { program: ZFS, method, args });
    return answer.output as unknown as Paged<T>;
  };
  return usePolled(write({ program: ZFS, method, args }), ask);
}

export function folderOf(volume: string): string {
  return `/${ZFS}/${volume}/`;
}

export function contentsOf({ files, bytes }: Volume): string {
  return `${count(files, "file")}, ${size(bytes)}`;
}
