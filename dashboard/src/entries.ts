// Entries of the tree, with their metadata and sidecars.

import { call } from "./api.ts";
import { bytesOf } from "./bytes.ts";
import type { Schemas } from "./operations.ts";

export type TreeEntry = Schemas["VdfsEntry"];
export type EntryPage = Schemas["EntryPage"];
export type Sidecar = Schemas["Sidecar"];

/** The path of the entry that a key belongs to. */
export function ownerOf(key: string): string {
  return key.replace(/\/\.vdfs\/.*/s, "");
}

/** The first MiB of a sidecar. */
export async function sidecarText(entry: string, writer: string, name: string): Promise<string> {
  const piece = await call("query:vdfs.read_sidecar.v1", { entry, writer, name });
  return new TextDecoder().decode(bytesOf(piece.data_base64));
}
