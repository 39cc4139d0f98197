// A node, seen from a program.

import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { CALLS_MAX, Call, Calls, type Read } from "./calls.js";
import type { components, Operations } from "./document.js";
import { AlthingError, CallsFailed } from "./error.js";
import {
  type Downloaded,
  type GetOptions,
  get,
  type PutOptions,
  put,
  type Source,
  type Stored,
  type Target,
} from "./files.js";
import { Members, type OptionalUrl, type Options } from "./members.js";
import { type Begin, type Followed, follow } from "./stream.js";

type Schemas = components["schemas"];

/** Name of an operation, like `query:kv.get.v1`. */
export type Operation = keyof Operations;
/** What an operation takes. */
export type Input<Name extends Operation> = Operations[Name]["input"];
/** What an operation gives. */
export type Output<Name extends Operation> = Operations[Name]["output"];

/** A key, or all keys with a beginning. Bytes that are no text go in base64. */
export type Watched =
  { key: string } | { key_base64: string } | { prefix: string } | { prefix_base64: string };

/**
 * The node at `url`, for the caller who has `token`. If that node fails, the client goes on at the
 * other members that the token names.
 */
export class Node {
  private readonly connections: Members;
  private readonly answeredKeys: string[] = [];

  constructor(options: OptionalUrl) {
    this.connections = new Members(options);
  }

  /** A client of the members that `token` names. It starts with the first one that answers. */
  static fromToken(token: string, options: Omit<Options, "url" | "token"> = {}): Node {
    return new Node({ ...options, token });
  }

  /** The node of this machine. It lets in who may read the token in its data directory. */
  static local(dataDir: string = process.env.ALTHING_DATA || defaultDataDir()): Node {
    const read = (name: string) => readFileSync(join(dataDir, name), "utf8").trim();
    return new Node({ url: read("address"), token: read("callers/local.token") });
  }

  /** Runs an operation. */
  async call<Name extends Operation>(
    operation: Name,
    // An input without a field that must be there may be left out.
    ...[input, options]: Record<never, never> extends Input<Name>
      ? [input?: Input<Name>, options?: { read?: Read }]
      : [input: Input<Name>, options?: { read?: Read }]
  ): Promise<Output<Name>> {
    const read = options?.read ?? "linearizable";
    const call = new Call(operation, input ?? {}, read, this.answeredKeys);
    return (await call.run(this.connections)) as Output<Name>;
  }

  /**
   * Runs an operation for each input, 256 at a time, and gives their outputs in the same order. The
   * calls are independent, and may take effect in any order. If some fail, this throws `CallsFailed`.
   */
  async callAll<Name extends Operation>(
    operation: Name,
    inputs: Iterable<Input<Name>>,
    { read = "linearizable" }: { read?: Read } = {},
  ): Promise<Output<Name>[]> {
    const all = [...inputs];
    let results: unknown[] = [];
    while (results.length < all.length) {
      const part = all.slice(results.length, results.length + CALLS_MAX);
      try {
        const calls = new Calls(operation, part, read, this.answeredKeys);
        results.push(...((await calls.run(this.connections)) as unknown[]));
      } catch (error) {
        if (results.length === 0 || !(error instanceof AlthingError)) throw error;
        // The earlier parts stand, so the caller needs their outputs.
        results = results.concat(Array(all.length - results.length).fill(error));
      }
    }
    const first = results.find((result) => result instanceof AlthingError);
    if (first) throw new CallsFailed(results, first);
    return results as Output<Name>[];
  }

  /** Stores a file at `path`. It replaces what is there. */
  putFile(path: string, source: Source, options: PutOptions = {}): Promise<Stored> {
    return put(this.connections, path, source, options);
  }

  /**
   * Writes the file at `path` to `target`. A local file is replaced only when all bytes have arrived.
   * A stream is ended, or destroyed if the download fails.
   */
  getFile(path: string, target: Target, options: GetOptions = {}): Promise<Downloaded> {
    return get(this.connections, path, target, options);
  }

  /** Follows the changes of keys. */
  watch(
    watched: Watched,
    begin: Begin = {},
  ): AsyncGenerator<Followed<Schemas["KeyChange"]>, void, void> {
    return follow(this.connections, "/v1/watch", watched, begin);
  }

  /** Follows the events of a program, or of all. */
  events(
    wanted: { program?: string; topic?: string } = {},
    begin: Begin = {},
  ): AsyncGenerator<Followed<Schemas["Event"]>, void, void> {
    return follow(this.connections, "/v1/events", wanted, begin);
  }

  /** Follows a query of a contract: its current answer, and then each changed one. */
  follow(
    { program, method, args = {} }: { program: string; method: string; args?: unknown },
    options: Pick<Begin, "signal"> = {},
  ): AsyncGenerator<Followed<Schemas["LiveAnswer"]>, void, void> {
    const query = { program, method, args: JSON.stringify(args) };
    // Such a stream has no place to begin, which an id stands in for.
    return follow(this.connections, "/v1/follow", query, { ...options, lastId: "0" });
  }
}

function defaultDataDir(): string {
  const base = process.env.XDG_DATA_HOME || join(homedir(), ".local/share");
  return join(base, "althing");
}
