// One file on its way into a capsule. A transfer never replaces a value.

import { Away, call, fetchOk, isKind } from "../api.ts";
import { readPiece } from "../bytes.ts";
import type { Input, Operation, Output } from "../operations.ts";
import { firstOf, timeout } from "../signals.ts";
import { localTime } from "../words.ts";
import { isMedia } from "./kinds.ts";
import { addressOf, marked } from "./path.ts";
import type { Twins } from "./twins.ts";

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
  /** Where a file that was left out has gone. */
  elsewhere: string | null = null;
  /** Whether to store the file even if it was hidden, deleted or moved before. */
  again = false;
  private isCompared = false;
  /** Bytes that the node has. */
  sent = 0;
  /** Whether the node was asked to write the capsule. From then on, stopping may come too late. */
  mayBeWritten = false;
  /** A write that seemed lost can still arrive, from a member that the page has left. */
  private hasAskedToWrite = false;

  constructor(
    readonly file: File,
    readonly wanted: string,
    private readonly twins: Twins,
  ) {
    this.path = wanted;
  }

  /** Sends the missing bytes and creates the capsule. After an error, the next call resumes. */
  async run(signal: AbortSignal, onProgress: () => void): Promise<void> {
    if (!this.isCompared) await this.compare(signal);
    if (this.leftOut || (await this.findPath()) === "written") return;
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
    this.hasAskedToWrite = true;
    onProgress();
    const delivered = await call("action:camera.put.v1", {
      path: this.path,
      upload: this.name,
      size,
      content_type: type,
      metadata: { ...times, [UPLOAD]: this.name },
      if_revision: 0,
      once: true,
      again: this.again,
    });
    this.leftOut = delivered.left_out;
    if (this.leftOut === "removed") {
      this.elsewhere = delivered.path ?? null;
      return;
    }
    this.path = delivered.path ?? this.path;
    if (!this.leftOut) this.twins.add(this.file, this.path);
  }

  private async compare(signal: AbortSignal): Promise<void> {
    const twin = await this.twins.of(this.file, signal);
    // The list may be an hour old, and a person who reads "already there" may delete their own copy.
    const stat = twin && (await lookUp("query:capsule.stat.v1", { path: twin.path }));
    if (twin?.hash && stat?.capsule.hash === twin.hash && !(await isLost(twin.path, twin.hash))) {
      this.path = twin.path;
      this.leftOut = "present";
    }
    this.isCompared = true;
  }

  private async isWritten(): Promise<boolean> {
    const stat = await lookUp("query:capsule.stat.v1", { path: this.path });
    return stat?.capsule.metadata[UPLOAD] === this.name;
  }

  /** Phones give every photo the same name. With a counter, the 900th photo would take 900 questions. */
  private async findPath(): Promise<"free" | "written"> {
    const time = stamp(new Date());
    for (let turn = 1; await lookUp("query:kv.get.v1", { key: this.path }); turn += 1) {
      if (this.hasAskedToWrite && (await this.isWritten())) return "written";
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
    const late = timeout(PIECE_MS_MAX);
    try {
      await fetchOk(address, { method: "PUT", body, signal: firstOf(stop, late) });
    } catch (error) {
      throw late.aborted ? new Away("The node is not responding.") : error;
    }
    this.sent += piece.size;
  }
}

async function isLost(path: string, hash: string): Promise<boolean> {
  return (await lookUp("query:camera.check.v1", { path, hash }))?.is_lost === true;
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
