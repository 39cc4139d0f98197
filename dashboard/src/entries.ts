// Entries of the tree, with their metadata and sidecars.

import { call } from "./api.ts";
import { bytesOf } from "./bytes.ts";
import type { JsonObject } from "./json.ts";

/** `query:vdfs.get_entry.v1` */
export interface TreeEntry {
  path: string;
  metadata: Record<string, JsonObject>;
  hash: string;
  revision: number;
}

/** `query:vdfs.list_entries.v1` */
export interface EntryPage {
  entries: TreeEntry[];
  next?: string;
}

export interface Sidecar {
  name: string;
  /** `extension:NAME` or `key:HEX`. */
  writer: string;
  path: string;
  size: number;
  modified_us: number;
}

/** The path of the entry that a key belongs to. */
export function ownerOf(key: string): string {
  return key.replace(/\/\.vdfs\/.*/s, "");
}

/** The first MiB of a sidecar. */
export async function sidecarText(entry: string, writer: string, name: string): Promise<string> {
  const input = { entry, writer, name };
  const piece = await call<{ data_base64: string }>("query:vdfs.read_sidecar.v1", input);
  return new TextDecoder().decode(bytesOf(piece.data_base64));
}
