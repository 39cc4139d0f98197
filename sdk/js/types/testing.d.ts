import type { Bytes, Contract } from "./index.js";

export { ContractError } from "./index.js";

/** The keyspace of a program. */
export interface Keyspace {
  readonly size: number;
  get(key: Bytes): Uint8Array | null;
  set(key: Bytes, value: Bytes): void;
  delete(key: Bytes): boolean;
  /** Keys in order. */
  keys(): Uint8Array[];
  /** Pairs of key and value, in order. */
  entries(): [Uint8Array, Uint8Array][];
}

/** The capsules of a realm. A program reaches no path before it has a grant. */
export interface Capsules {
  /** Stores a new capsule at `path`, and gives its id. */
  put(path: string, content: Bytes): string;
  /** Deletes `path`; true if the path was there. A held capsule stays. */
  delete(path: string): boolean;
  /** Gives `program` the grant `sys/get` on `prefix`. */
  grant(program: string, prefix: string): void;
  /** Gives `program` the grant `sys/get_raw` on `prefix`. */
  grantRaw(program: string, prefix: string): void;
  /** Gives `prefix` a policy with `on-read` transforms, so that `open` needs `grantRaw` there. */
  transformOnRead(prefix: string): void;
  /** The content at a path, or of a held capsule with this id. */
  content(capsule: string): Uint8Array | null;
  /** The ids that `program` holds, each with its number of holds. */
  held(program: string): Record<string, number>;
}

/** A realm in memory, in which a contract is the program `program` (`test`). */
export class Realm {
  constructor(contract: Contract, program?: string);
  /** What the next call sees. An instruction moves `index` on by one. */
  context: { author: Uint8Array; index: number; timestampUs: number; seed: Uint8Array };
  /** All events so far. */
  events: { topic: string; data: Uint8Array; program: string }[];
  /** All lines so far. */
  logs: { level: "debug" | "info" | "warn" | "error"; text: string }[];
  /** The files of the realm. */
  readonly capsules: Capsules;
  /** The keyspace of the program. */
  readonly db: Keyspace;
  /** The keyspace of any program. */
  dbOf(program: string): Keyspace;
  /** Puts another program into the realm, for the contract to call; again: another version. */
  install(program: string, contract: Contract): void;
  /** Runs an instruction, with JSON in and out; throws a `ContractError` when it fails. */
  call(method: string, args?: object): any;
  /** As `call`, for an instruction that names `capsules`. Only such an instruction opens and creates. */
  callWith(capsules: string[], method: string, args?: object): any;
  /** Asks a query, with JSON in and out; throws a `ContractError` when it fails. */
  query(method: string, args?: object): any;
  /** As `call`, with bytes in and out. */
  callRaw(method: string, args?: Uint8Array): Uint8Array;
  /** As `query`, with bytes in and out. */
  queryRaw(method: string, args?: Uint8Array): Uint8Array;
  /** The rows of one of the program's tables, by key. */
  rows(table: string): any[];
  /** Lets the person `id` make the next calls. Each id has its own key. */
  signIn(id: string, person?: { name?: string; roles?: string[] }): void;
  /** The program's open jobs, by name. */
  readonly jobs: Record<string, { type: string; arguments?: any }>;
  /** Ends a job with a `value`, or as a dead letter with an `error`, and runs the call that waits for it. */
  endJob(name: string, result?: { value?: unknown; error?: string }): void;
  /** Lets `ms` pass, and runs each scheduled call at its moment. Throws if one fails. */
  advance(ms: number): void;
  /** Tells the contract that it takes over, as when it is activated. Runs all steps. */
  migrate(fromVersion: string): void;
}
