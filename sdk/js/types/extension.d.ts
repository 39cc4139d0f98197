import type { Arguments, Input, Operation, Output } from "./call.js";
import type { Bytes } from "./index.js";
import type { Request, Response } from "./web.js";

export { AlthingError, type Input, type Operation, type Output } from "./call.js";
export { type Bytes, log } from "./index.js";
export * from "./web.js";

/** A described entry. */
export type Entry = Output<"query:vdfs.get_entry.v1">;

/** The limits of an extension, as the manifest names them. */
export interface Limits {
  calls_per_minute: number;
  memory_bytes_max: number;
  cpu_ms_max: number;
  wall_ms_max: number;
  payload_bytes_max: number;
  reply_bytes_max: number;
  jobs_max?: number;
}

/** The facts that an instance starts with. A change of them starts a new instance. */
export interface Config {
  name: string;
  /** The id of the realm. */
  realm: string;
  /** The number of the member on which this instance runs. */
  member: number;
  /** The manifest's `settings`, with the owner's changes. */
  settings: Record<string, string | undefined>;
  limits: Limits;
}

/** Another writer has changed an entry. The entry may be gone by now. */
export interface Change {
  type: "change";
  /** A later node may have more kinds. A move is `deleted` and then `written`. */
  kind: "written" | "deleted" | "metadata" | "sidecar";
  path: string;
  /** The UUID. An entry that is gone may have none. */
  id?: string | null;
  /** `extension:NAME` or `key:HEX`. */
  writer: string;
  /** Index of the log entry that made the change. */
  index: number;
  /** The name of the sidecar that changed. */
  sidecar?: string | null;
}

/** The extension may have missed changes, and should list its entries. */
export interface Resync {
  type: "resync";
  /** `start`, `gap` or `model`. */
  reason: string;
}

/** Another caller has published at one of the manifest's `topics`. */
export interface Published {
  type: "published";
  topic: string;
  payload: unknown;
  /** `extension:NAME`, `key:HEX`, or `program:NAME` for a contract. */
  publisher: string;
  /** Index of the log entry. */
  index: number;
  time_us: number;
}

/** An event that this version of the SDK does not know. */
export interface Other {
  type: "other";
  topic: string;
  payload: unknown;
}

export type Event = Change | Resync | Published | Other;

/** One attempt at a job whose type is among the manifest's `jobs`. */
export interface Job {
  id: number;
  type: string;
  // biome-ignore lint/suspicious/noExplicitAny: only the job's type says what they are
  arguments: Record<string, any>;
  /** Counts from 1. */
  attempt: number;
  /** The same in each attempt, and in no other job: the idempotency key for an outside service. */
  key: string;
}

/** One of the manifest's `schedules` is due. */
export interface Firing {
  name: string;
  /** The scheduled time, in microseconds since the Unix epoch. */
  due_us: number;
  /** Stays the same if the firing is delivered again. Use it as an idempotency key. */
  id: string;
}

/** A new measurement in one of the manifest's `readings`. */
export interface Reading {
  series: string;
  /** `null` if the quality is `bad`. */
  value: number | null;
  unit: string;
  quality: "good" | "uncertain" | "bad";
  /** The time of the measurement, in microseconds since the Unix epoch. */
  time_us: number;
  /** Whether three measurements have been missed since this one. */
  stale: boolean;
  /** Whether the age of the value is unknown, as with a retained MQTT message. */
  undated?: boolean;
}

/** After `more`, the host brings the same event again, with fresh limits of time. */
export type Progress = "done" | "more";

/** Calls operations. Each method blocks until the answer is there, or throws an `AlthingError`. */
export interface Client {
  readonly config: Config;
  /** Runs an operation. If the rate is used up, it waits for up to half of `wall_ms_max`. */
  call<Name extends Operation>(operation: Name, ...input: Arguments<Name>): Output<Name>;
  /** Runs an operation with `data_base64` and `upload`. Large `data` goes ahead as an upload. */
  callWith<Name extends Operation>(operation: Name, input: Input<Name>, data: Bytes): Output<Name>;
  /** All bytes of an entry, which is a capsule or a plain value. */
  content(entry: Entry): Uint8Array;
  /** The bytes of an entry, piece by piece. A plain value must fit into one reply. */
  contentInPieces(entry: Entry): Generator<Uint8Array, void>;
  /** All bytes of the capsule at `path`. */
  readCapsule(path: string): Uint8Array;
  /** Puts a capsule at `path`. An entry there keeps its UUID, metadata and sidecars. */
  putCapsule(path: string, data: Bytes): void;
  /** All bytes of a sidecar. `writer` is `extension:NAME` or `key:HEX`; by default, this extension. */
  readSidecar(entry: string, name: string, writer?: string): Uint8Array;
  /** Writes this extension's sidecar `name`, of any size. `entry` is a UUID or a path. */
  writeSidecar(entry: string, name: string, data: Bytes): void;
  /** Sends a notice to the credential `webhook`. The key lets the receiver detect duplicates. */
  notify(webhook: string, text: string, idempotencyKey?: string): void;
  /** Publishes a message at the realm's MQTT broker. */
  publishMqtt(topic: string, payload: string): void;
  /**
   * Asks for a device's state, which the node weighs like a rule. Unless renewed within 15 minutes,
   * the device returns to its safe state. `null` withdraws the demand.
   */
  demand(device: string, state: "on" | "off" | null): void;
}

/** The base of an extension. Each of its methods is optional, and none may be `async`. */
export class Extension {
  constructor(client: Client);
  readonly client: Client;
  /** Runs first, within 10 seconds. A throw fails the start, and an old version stays. */
  init(): void;
  /**
   * Handles an event. Events come in order, at least once. No result is `done`.
   *
   * After an `AlthingError`, the host brings the event again, and later events wait. Any other throw
   * ends the instance. After three such ends, the host skips the event.
   */
  // biome-ignore lint/suspicious/noConfusingVoidType: a handler without `return` must fit
  onEvent(event: Event): Progress | void;
  /** Handles a firing of a schedule. Results and errors are treated as in `onEvent`. */
  // biome-ignore lint/suspicious/noConfusingVoidType: a handler without `return` must fit
  onSchedule(firing: Firing): Progress | void;
  /**
   * Runs a job, and gives its result. What it throws ends this attempt: the job is tried again after a
   * pause, and other jobs go on. Jobs get instances of their own, beside the one for events.
   */
  onJob(job: Job): unknown;
  /** Handles a reading. Results and errors are treated as in `onEvent`. */
  // biome-ignore lint/suspicious/noConfusingVoidType: a handler without `return` must fit
  onReading(reading: Reading): Progress | void;
  /**
   * Answers an HTTP request, if the manifest has `[http]`. Returning nothing answers 404.
   *
   * Each request gets a fresh instance on any member, and `init` does not run. A `BadRequest` answers
   * 400. Any other throw is logged, and the sender gets a 5xx status.
   */
  onRequest(request: Request): Response | undefined;
  /** Runs last, if the instance ends in good order. */
  cleanup(): void;
}

/** Gives the result of `run`, or `undefined` if a call in it is `not-found`. Other errors stay. */
export function optional<T>(run: () => T): T | undefined;
/** The text of UTF-8. Other bytes throw a `RangeError`. A component has no `TextDecoder`. */
export function textOf(bytes: Uint8Array): string;
/** The base64 of bytes, or of a text in UTF-8. */
export function toBase64(data: Bytes): string;
/** The bytes of base64. */
export function fromBase64(text: string): Uint8Array;
