// Finds out whether a folder has a chosen file already. Sizes rule out nearly all files, so few are hashed.

import { blake3 } from "@noble/hashes/blake3.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import { isKind } from "../api.ts";
import { readPiece } from "../bytes.ts";
import { isMedia } from "./kinds.ts";
import { CAPSULES_MAX, filesIn } from "./listing.ts";
import { isMarked } from "./path.ts";
import type { Capsule } from "./types.ts";

/** The page can draw between two pieces. */
const PIECE_BYTES = 1 << 20;

export type Twin = Pick<Capsule, "path" | "hash">;

/** The files that a folder had when the first of some uploads began, and those that they have added. */
export class Twins {
  private bySize: Map<number, Twin[]> | null = null;

  /** By size. These are hashed only if another upload has their size. */
  private readonly added = new Map<number, { path: string; file: File }[]>();

  constructor(private readonly folder: string) {}

  add(file: File, path: string): void {
    this.added.set(file.size, [...(this.added.get(file.size) ?? []), { path, file }]);
  }

  /** Phones rename photos, so any name counts for those. Another file must also have its name. */
  async of(file: File, signal: AbortSignal): Promise<Twin | undefined> {
    this.bySize ??= await this.list();
    const alike = this.bySize.get(file.size) ?? [];
    for (const { path, file: earlier } of this.added.get(file.size) ?? [])
      alike.push({ path, hash: await hashOf(earlier, signal) });
    this.added.delete(file.size);
    this.bySize.set(file.size, alike);
    const wanted = this.folder + file.name;
    const isPhoto = isMedia({ path: wanted, content_type: file.type });
    const candidates = alike.filter(
      ({ path }) => isPhoto || path === wanted || isMarked(path, wanted),
    );
    if (candidates.length === 0) return undefined;
    const own = await hashOf(file, signal);
    return candidates.find(({ hash }) => hash === own);
  }

  private async list(): Promise<Map<number, Twin[]>> {
    const bySize = new Map<number, Twin[]>();
    let listed = 0;
    try {
      for await (const { path, size, hash } of filesIn(this.folder, { recursive: false })) {
        const alike = bySize.get(size) ?? [];
        if (hash && path !== this.folder) alike.push({ path, hash });
        bySize.set(size, alike);
        listed += 1;
        if (listed === CAPSULES_MAX) break;
      }
    } catch (error) {
      // A token may add files to a folder that it may not list.
      if (!isKind(error, "denied")) throw error;
    }
    return bySize;
  }
}

async function hashOf(file: File, signal: AbortSignal): Promise<string> {
  const hasher = blake3.create();
  for (let at = 0; at < file.size; at += PIECE_BYTES) {
    signal.throwIfAborted();
    hasher.update(new Uint8Array(await readPiece(file.slice(at, at + PIECE_BYTES))));
  }
  return bytesToHex(hasher.digest());
}
