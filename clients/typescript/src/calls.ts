// Calls of operations. A replicated action has an idempotency key, so it may be sent twice.

import { setTimeout as sleep } from "node:timers/promises";
import type { Connection } from "./connection.js";
import type { components } from "./document.js";
import { AlthingError, unavailable } from "./error.js";
import { perform, type Request } from "./failover.js";
import type { Member } from "./member.js";
import type { Members } from "./members.js";
import { REPLICATED } from "./replicated.js";

/** The pause before the members are asked again about an action in doubt. */
const PAUSE_MS = 250;
/** The answered keys that one request releases. */
const RELEASED_MAX = 16;

/** How fresh a read is. An index waits until the node has applied that entry. */
export type Read = "linearizable" | "local" | number;

export class Call implements Request<unknown> {
  readonly needsIdentity: boolean;
  protected readonly route: string = "/v1/call";
  private readonly path: string;
  private readonly body: string;
  private readonly isQuery: boolean;
  private key: string | undefined;
  /** Whether an attempt with the key has had no answer, and no later one has settled it. */
  private isInDoubt = false;

  /** `answered` has the client's keys that the realm may forget. */
  constructor(
    operation: string,
    input: unknown,
    read: Read,
    private readonly answered: string[],
  ) {
    const freshness = typeof read === "number" ? `at-least=${read}` : read;
    this.path = `${operation}?${new URLSearchParams({ read: freshness })}`;
    this.body = JSON.stringify(input);
    this.isQuery = operation.startsWith("query:");
    this.needsIdentity = REPLICATED.has(operation);
  }

  /** Performs the call. While it is in doubt, that is repeated until the client's timeout. */
  async run(members: Members): Promise<unknown> {
    const ends = performance.now() + members.settings.timeoutMs;
    let doubt: unknown;
    for (;;) {
      try {
        return await perform(members, this);
      } catch (error) {
        if (!this.isInDoubt) throw error;
        // A later round may reach nobody, and its error would hide the doubt.
        doubt ??= error;
      }
      if (performance.now() >= ends) throw doubt;
      await sleep(PAUSE_MS);
    }
  }

  async send(member: Member, connection: Connection): Promise<unknown> {
    const path = `${this.route}/${this.path}`;
    const headers = this.headersFor(member);
    try {
      const answer = await connection.json({ method: "POST", path, headers, body: this.body });
      const output = this.outputOf(answer);
      this.settle();
      member.keep(connection);
      return output;
    } catch (error) {
      if (!connection.hasSent) throw error;
      if (error instanceof AlthingError && !this.isFaultOfMember(error)) this.settle();
      else this.isInDoubt = this.key !== undefined;
      throw error;
    }
  }

  isFaultOfMember(error: AlthingError): boolean {
    // A busy member says nothing about the attempt before.
    const isBusy = this.isInDoubt && error.retryAfterMs !== undefined;
    return isBusy || error.kind === "unavailable";
  }

  mayHaveHappened(): boolean {
    return !this.isQuery;
  }

  mayRepeat(): boolean {
    return this.isQuery || this.key !== undefined;
  }

  protected outputOf(answer: unknown): unknown {
    return answer;
  }

  private headersFor(member: Member): Record<string, string> {
    if (!(this.needsIdentity && member.takesKeys)) {
      if (this.isInDoubt) throw unavailable(`node at ${member.url}: takes no idempotency keys`);
      this.key = undefined;
      return {};
    }
    this.key ??= crypto.randomUUID();
    const released = this.answered.splice(0, RELEASED_MAX).join();
    return { "idempotency-key": this.key, "idempotency-release": released };
  }

  private settle(): void {
    // An attempt without an answer may still be on its way, and must find the key.
    if (this.key !== undefined && !this.isInDoubt) this.answered.push(this.key);
    this.isInDoubt = false;
  }
}

/** The most calls that a node takes in one request. */
export const CALLS_MAX = 256;

/** One call for each of many inputs, in one request. It gives an output or an error for each. */
export class Calls extends Call {
  protected override readonly route = "/v1/calls";

  protected override outputOf(answer: unknown): unknown[] {
    const all = answer as { output?: unknown; error?: components["schemas"]["Error"] }[];
    const results = all.map(({ output, error }) => (error ? new AlthingError(error) : output));
    // In a repeat, the calls that have taken effect get their first outcome.
    const fault = results.find((it) => it instanceof AlthingError && this.isFaultOfMember(it));
    if (fault && this.mayRepeat()) throw fault;
    return results;
  }
}
