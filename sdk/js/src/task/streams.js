// The readers and writers of a task.

import { joined } from "../bytes.js";
import { bytesOf, decode } from "../utf8.js";
import { checkedCount } from "./checks.js";
import { Permanent } from "./failure.js";

/** Bytes of a read, unless the task asks for fewer. */
const READ_BYTES_MAX = 256 << 10;
/** Bytes that the worker takes in one write. */
const WRITE_BYTES_MAX = 1 << 20;
const NEWLINE = 0x0a;

/** Bytes that come to the task. `source` has `read(length)` and `close()`. */
export class Reader {
  #name;
  #source;

  constructor(name, source) {
    this.#name = name;
    this.#source = source;
  }

  read(length = READ_BYTES_MAX) {
    const count = Math.min(checkedCount("read: the length", length), READ_BYTES_MAX);
    if (this.#source === null || count === 0) return new Uint8Array();
    const bytes = this.#source.read(count);
    // An attempt has few open streams, and a job may have many inputs.
    if (bytes.length === 0) this.close();
    return bytes;
  }

  *[Symbol.iterator]() {
    for (let piece = this.read(); piece.length > 0; piece = this.read()) yield piece;
  }

  bytes() {
    return joined(this);
  }

  text() {
    return this.#decoded(this.bytes());
  }

  *lines() {
    let begun = [];
    for (const piece of this) {
      // No character of UTF-8 contains this byte, so the cut splits none.
      const end = piece.lastIndexOf(NEWLINE);
      if (end >= 0) {
        const lines = this.#decoded(joined([...begun, piece.subarray(0, end)])).split("\n");
        for (const line of lines) yield line.endsWith("\r") ? line.slice(0, -1) : line;
        begun = [];
      }
      begun.push(piece.subarray(end + 1));
    }
    const last = joined(begun);
    if (last.length > 0) yield this.#decoded(last);
  }

  close() {
    this.#source?.close();
    this.#source = null;
  }

  #decoded(bytes) {
    try {
      return decode(bytes);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      throw new Permanent(`${this.#name}: is not UTF-8 text; convert it, or read it as bytes`);
    }
  }
}

/** Bytes that leave the task. `sink` has `write(bytes)` and `close()`. */
export class Writer {
  #name;
  #sink;

  constructor(name, sink) {
    this.#name = name;
    this.#sink = sink;
  }

  write(data) {
    if (this.#sink === null) throw new Error(`${this.#name}: is closed; write before \`close\``);
    const bytes = bytesOf(data);
    for (let at = 0; at < bytes.length; at += WRITE_BYTES_MAX) {
      this.#sink.write(bytes.subarray(at, at + WRITE_BYTES_MAX));
    }
  }

  close() {
    this.#sink?.close();
    this.#sink = null;
  }
}
