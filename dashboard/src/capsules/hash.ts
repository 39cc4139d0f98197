import { blake3 } from "@noble/hashes/blake3.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import { readPiece } from "../bytes.ts";

/** The page can draw between two pieces. */
const PIECE_BYTES = 1 << 20;

/** The hash that the node would show for `file`. */
export async function hashOf(file: File, signal: AbortSignal): Promise<string> {
  const hasher = blake3.create();
  for (let at = 0; at < file.size; at += PIECE_BYTES) {
    signal.throwIfAborted();
    hasher.update(new Uint8Array(await readPiece(file.slice(at, at + PIECE_BYTES))));
  }
  return bytesToHex(hasher.digest());
}
