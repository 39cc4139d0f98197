// One file on its way into a capsule. A transfer never replaces a value.

import { Away, call, fetchOk, hasCause, isKind } from "../api.ts";
import { readPiece } from "../bytes.ts";
import type { Input, Operation, Output } from "../operations.ts";
import { localTime } from "../words.ts";
import { hashOf } from "./hash.ts";
import { isMedia } from "./kinds.ts";
import { addressOf, marked } from "./path.ts";

const PIECE_BYTES = 1 << 20;
/** A connection may die silently. The node keeps the part of the piece that has arrived. */
const PIECE_MS_MAX = 60_000;
/** The metadata that names the upload. If the last answer is lost, a transfer knows its capsule by it. */
export const UPLOAD = "page-upload";

type Delivered = Output<"action:camera.put.v1">;

export class Transfer {
  readonly name = crypto.getRandomValues(new Uint32Array(3)).join("-");
  /** If `wanted` is taken, this is a free path beside it. */
  path: string;
  /** Why the file was not stored. If it is `present`, it is at `path`. */
  leftOut: Delivered["left_out"] = null;
  /** Whether to store the file even if its camera folder has received it before. */
  again = false;
  /** Bytes that the node has. */
  sent = 0;
  /** Whether the node was asked to write the capsule. From then on, stopping may come too late. */
  mayBeWritten = false;

  constructor(
    readonly file: File,
    readonly wanted: string,
  ) {
    this.path = wanted;
  }

  /** Sends the missing bytes and creates the capsule. After an error, the next call resumes. */
  async run(signal: AbortSignal, onProgress: () => void): Promise<void> {
    this.leftOut = null;
    const found = await this.findPath(signal);
    if (found === "present") this.leftOut = "present";
    if (found !== "free") return;
    this.mayBeWritten = false;
    const { size, type } = this.file;
    const id = { path: this.path, upload: this.name };
    this.sent = (await call("query:capsule.upload.v1", id)).offset;
    do {
      onProgress();
      await this.sendPiece(signal);
    } while (this.sent < size);
    // In seconds, as rclone writes it. The node falls back on it if the file has no date inside.
    const mtime = String(Math.floor(this.file.lastModified / 1_000));
    const times = isMedia({ path: this.path, content_type: type }) && { mtime };
    signal.throwIfAborted();
    this.mayBeWritten = true;
    onProgress();
    const delivered = await this.write({
      path: this.path,
      upload: this.name,
      size,
      content_type: type,
      metadata: { ...times, [UPLOAD]: this.name },
      if_revision: 0,
    });
    this.leftOut = delivered.left_out;
    this.path = delivered.path ?? this.path;
  }

  private async write(input: Input<"action:capsule.put.v1">): Promise<Delivered> {
    try {
      return await call("action:camera.put.v1", { ...input, again: this.again });
    } catch (error) {
      // The page may have moved to a member that runs an older release.
      if (!hasCause(error, "unknown-operation")) throw error;
      return call("action:capsule.put.v1", input);
    }
  }

  /** Phones give every photo the same name. With a counter, the 900th photo would take 900 questions. */
  private async findPath(signal: AbortSignal): Promise<"free" | "written" | "present"> {
    const time = stamp(new Date());
    for (let turn = 1; await lookUp("query:kv.get.v1", { key: this.path }); turn += 1) {
      const there = (await lookUp("query:capsule.stat.v1", { path: this.path }))?.capsule;
      // A write that seemed lost can still arrive, from a member that the page has left.
      if (there?.metadata[UPLOAD] === this.name) return "written";
      if (there?.size === this.file.size && there.hash === (await hashOf(this.file, signal)))
        return "present";
      this.path = marked(this.wanted, turn === 1 ? time : `${time}-${turn}`);
    }
    return "free";
  }

  private async sendPiece(stop: AbortSignal): Promise<void> {
    // Inside `fetch`, a file that is gone would look like a node that is offline.
    const piece = this.file.slice(this.sent, this.sent + PIECE_BYTES);
    const body = await readPiece(piece);
    // With the size, the node can choose machines that have room.
    const [offset, size] = [String(this.sent), String(this.file.size)];
    const address = addressOf(this.path, { upload: this.name, size, offset });
    const late = AbortSignal.timeout(PIECE_MS_MAX);
    try {
      await fetchOk(address, { method: "PUT", body, signal: AbortSignal.any([stop, late]) });
    } catch (error) {
      throw late.aborted ? new Away("The node is not responding.") : error;
    }
    this.sent += piece.size;
  }
}

/** The latest answer, or null if the item does not exist. */
async function lookUp<Name extends Operation>(
  operation: Name,
  input: Input<Name>,
): Promise<Output<Name> | null> {
  try {
    return await call(operation, input, "linearizable");
  } catch (error) {
    if (isKind(error, "not-found")) return null;
    throw error;
  }
}

/** `20260131-174501`, on this person's clock. */
function stamp(time: Date): string {
  return localTime(time.getTime()).replace(/[-:]/g, "").replace("T", "-");
}
