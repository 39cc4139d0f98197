import type { Bytes, Fields, Type, Values } from "./index.js";

export { type Bytes, fromUtf8, log, utf8 } from "./index.js";
export * from "./values.js";

/** The base of `Passing` and `Permanent`. The worker's refusals are failures too. */
export class Failure extends Error {}
/** Another attempt may succeed. Any other exception counts as one of these. */
export class Passing extends Failure {}
/** No attempt can succeed, so the job becomes a dead letter at once. */
export class Permanent extends Failure {}

/** Bytes that come to the task. A loop over the reader gets its pieces. It closes itself at its end. */
export interface Reader extends Iterable<Uint8Array> {
  /** The next bytes, at most `length` and 256 KiB. An empty array is the end. */
  read(length?: number): Uint8Array;
  /** All remaining bytes. */
  bytes(): Uint8Array;
  /** All remaining text. Bytes that are not UTF-8 throw `Permanent`. */
  text(): string;
  /** The same line by line, without the line breaks. */
  lines(): Generator<string>;
  close(): void;
}

/** Bytes that leave the task. The writer has no buffer. */
export interface Writer {
  /** Writes all of `data`. */
  write(data: Bytes): void;
  /** Ends the bytes, as the end of `run` does. At most 64 readers and writers may be open. */
  close(): void;
}

/** One attempt at a job. */
export interface Job {
  readonly id: number;
  /** Counts from 1. */
  readonly attempt: number;
  /** Paths of files. */
  readonly inputs: string[];
  /** The result may lie at and below these paths. */
  readonly places: string[];

  /** Reads one of the inputs. */
  open(input: string): Reader;
  /**
   * Adds a file to the result. `name` lies in the job's folder. With a slash in front, `name` is a path
   * within one of the places. Each name can be used once.
   */
  create(name: string): Writer;
  /** Adds a key with a small value to the result. `name` is as for `create`. */
  put(name: string, value: Bytes): void;

  /** Says how far the attempt is. A `total` of 0 is unknown. */
  progress(done: number, total?: number, note?: string): void;
  /** Whether the attempt is over. The task then has one second to return. */
  isCancelled(): boolean;
  /** Waits. */
  sleep(ms: number): void;

  /** Reads a scratch key. An attempt begins with the scratch keys of the last checkpoint. */
  scratch(key: string): Uint8Array | null;
  /** Sets a scratch key. Null removes the key. */
  setScratch(key: string, value: Bytes | null): void;
  /** Saves the scratch keys for the next attempt. Files and keys of the result are not saved. */
  checkpoint(): void;

  /** Reads a file of a folder that the worker's owner has granted under the name `folder`. */
  openFile(folder: string, path: string): Reader;
  /** Opens a TCP connection to an address that the worker's owner has granted under this name. */
  connect(address: string): { reader: Reader; writer: Writer };
}

/** Made by `task`. */
export interface Task {
  readonly args: Type<unknown>;
  readonly place: string | undefined;
}

/** A task, to be exported as the default of `app.js`. */
export function task<F extends Fields = Record<never, never>>(definition: {
  /** The arguments by name. Arguments that do not fit are a permanent failure. */
  args?: F;
  /** The usual place for results. */
  place?: string;
  /** Does the work. The returned text, if any, becomes the value of the job. */
  // biome-ignore lint/suspicious/noConfusingVoidType: a function without `return` must fit
  run(args: Values<F>, job: Job): string | void;
}): Task;
