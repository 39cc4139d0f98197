/**
 * Capsules, the files of the realm: hold them, read them and write new ones.
 *
 *     import * as capsules from "althing/capsules";
 *
 * A `capsule` argument is a path like `/photos/a.jpg`, or the id of a capsule that this program holds. For
 * paths, the program needs a grant: `althing grant program:THIS sys/get --prefix /photos/`.
 *
 * If a contract imports this module, only a realm at semantics 2 or later stages the contract.
 *
 * @module
 */

import { ContractError } from "./errors.js";
import { host, wanted } from "./host.js";
import { bytesOf } from "./utf8.js";

wanted.capsules = true;

/** The most bytes that one read gives, and that the host takes in one write. */
export const PIECE_BYTES_MAX = 4 << 10;
/** The most readers and writers that a call has open. */
export const HANDLES_MAX = 16;

/** Describes a capsule: `{ id, size, holds }`. The error is `not-found`, or `denied` without the grant. */
export function stat(capsule) {
  return host().capsules.stat(checkText(capsule));
}

/** Keeps a capsule, even if its path is deleted or written anew. Each hold needs its own `release`. */
export function hold(capsule) {
  return host().capsules.hold(checkText(capsule));
}

/** Ends one hold. Refused in a query, and if this program does not hold the capsule. */
export function release(id) {
  host().capsules.release(checkText(id));
}

/** Opens a capsule at its first byte. An instruction must name the capsule. */
export function open(capsule) {
  return new Reader(host().capsules.open(checkText(capsule)));
}

/** Begins a new capsule. The instruction must be one with capsules, although it may name none. */
export function create() {
  return new Writer(host().capsules.create());
}

/** A place in an open capsule. As an iterable, the reader gives the remaining pieces. */
class Reader {
  #handle;

  constructor(handle) {
    this.#handle = handle;
  }

  /** The next bytes: `length` or 4,096, whichever is less. Fewer come only at the end. */
  read(length = PIECE_BYTES_MAX) {
    const bytes = Math.min(checkCount("length", length), PIECE_BYTES_MAX);
    return host().capsules.read(this.#handle, bytes);
  }

  /** Moves to `offset`, which may lie behind the end. */
  seek(offset) {
    host().capsules.seek(this.#handle, checkCount("offset", offset));
  }

  close() {
    host().capsules.close(this.#handle);
  }

  *[Symbol.iterator]() {
    for (let piece = this.read(); piece.length > 0; piece = this.read()) yield piece;
  }
}

/** A capsule that is being written. Without `finish`, the bytes are dropped. */
class Writer {
  #handle;

  constructor(handle) {
    this.#handle = handle;
  }

  /** Appends all of `data`, in pieces of 4 KiB. Text becomes UTF-8. */
  write(data) {
    const bytes = bytesOf(data);
    for (let at = 0; at < bytes.length; at += PIECE_BYTES_MAX) {
      host().capsules.write(this.#handle, bytes.slice(at, at + PIECE_BYTES_MAX));
    }
  }

  /** Ends the writer. The new capsule has no path, and this program holds it once. */
  finish() {
    return host().capsules.finish(this.#handle);
  }

  /** Drops the writer with its bytes. */
  close() {
    host().capsules.close(this.#handle);
  }
}

// In a component, a value of the wrong type would trap at the border to the host.
function checkText(capsule) {
  if (typeof capsule === "string") return capsule;
  throw new TypeError(`a capsule is a path or an id, not ${typeof capsule}`);
}

/** An argument of the type `u64` is a BigInt. */
function checkCount(what, given) {
  const count = typeof given === "bigint" ? Number(given) : given;
  if (Number.isSafeInteger(count) && count >= 0) return count;
  throw new ContractError(`${what}: ${count} is no whole number from 0 to 2^53 - 1`, "invalid");
}
