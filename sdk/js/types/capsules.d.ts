// A `capsule` argument is a path like `/photos/a.jpg`, or the id of a capsule that this program holds. If a
// contract imports this module, only a realm at semantics 2 or later stages the contract.

import type { Bytes } from "./index.js";

/** The most bytes that one read gives. */
export const PIECE_BYTES_MAX: 4096;
/** The most readers and writers that a call has open. */
export const HANDLES_MAX: 16;

/** One version of a capsule. */
export interface Info {
  /** Names this version. While the program holds the capsule, the id reaches it. */
  id: string;
  /** Bytes of the content. */
  size: number;
  /** How often this program holds the capsule. */
  holds: number;
}

/** A place in an open capsule. As an iterable, the reader gives the remaining pieces. */
export interface Reader extends Iterable<Uint8Array> {
  /** The next bytes: `length` or 4,096, whichever is less. Fewer come only at the end. */
  read(length?: number): Uint8Array;
  /** Moves to `offset`, which may lie behind the end. */
  seek(offset: number | bigint): void;
  close(): void;
}

/** A capsule that is being written. Without `finish`, the bytes are dropped. */
export interface Writer {
  /** Appends all of `data`. */
  write(data: Bytes): void;
  /** Ends the writer. The new capsule has no path, and this program holds it once. */
  finish(): Info;
  /** Drops the writer with its bytes. */
  close(): void;
}

/** Describes a capsule. For a path, the program needs the grant `sys/get`. */
export function stat(capsule: string): Info;
/** Keeps a capsule, even if its path is deleted or written anew. Each hold needs its own `release`. */
export function hold(capsule: string): Info;
/** Ends one hold. Refused in a query, and if this program does not hold the capsule. */
export function release(id: string): void;
/** Opens a capsule at its first byte. An instruction must name the capsule. */
export function open(capsule: string): Reader;
/** Begins a new capsule. The instruction must be one with capsules, although it may name none. */
export function create(): Writer;
