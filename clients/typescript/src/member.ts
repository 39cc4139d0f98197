// The connections to one member. They are kept, because each new one costs a handshake.

import { Connection, type Learn, type Settings } from "./connection.js";
import { unavailable } from "./error.js";
import { patience } from "./liveness.js";

/** For a client that has other members to go to, and so does not wait for a dead machine. */
export interface Greeting {
  /** If given, the node gets no request unless it says that it belongs to this realm. */
  realm: string | undefined;
  learn: Learn;
}

interface Idle {
  connection: Connection;
  since: number;
}

/** The node at `url`. */
export class Member {
  /** What the node here last gave as its address. It differs if `url` has the realm's name. */
  ownUrl: string;
  /** When it failed, or 0 if it has served since. */
  failedAt = 0;
  /** Whether it has said that the realm honours idempotency keys. */
  takesKeys = false;
  private greetedAt = 0;
  private readonly idle: Idle[] = [];

  constructor(
    readonly url: string,
    private readonly settings: Settings,
    private readonly greeting?: Greeting,
  ) {
    this.ownUrl = url;
  }

  /** A connection for one request. If this fails, neither the request nor the token has left. */
  async take(signal?: AbortSignal, needsIdentity = false): Promise<Connection> {
    const { url, settings, greeting } = this;
    const kept = this.kept();
    const connection = kept?.connection ?? new Connection(url, settings, greeting?.learn);
    const isDue = greeting ? !kept || this.isGreetingDue(kept) : needsIdentity && !this.takesKeys;
    if (!isDue) return connection;
    try {
      const identity = await connection.identify(signal);
      if (greeting?.realm !== undefined && identity.realm !== greeting.realm) {
        throw unavailable(`node at ${url}: does not answer for the realm of the token`);
      }
      this.greetedAt = performance.now();
      this.ownUrl = typeof identity.url === "string" ? identity.url : url;
      this.takesKeys = identity.takes_idempotency_keys === true;
      greeting?.learn(identity);
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** Takes back a connection whose last answer was read to its end. */
  keep(connection: Connection): void {
    this.idle.push({ connection, since: performance.now() });
  }

  private isGreetingDue({ since }: Idle): boolean {
    // An action that is sent to a machine that died in the meantime would be in doubt.
    const now = performance.now();
    return now - since >= patience.fresh || now - this.greetedAt >= patience.refresh;
  }

  private kept(): Idle | undefined {
    for (let idle = this.idle.pop(); idle; idle = this.idle.pop()) {
      if (idle.connection.isUsable) return idle;
      idle.connection.close();
    }
    return undefined;
  }
}
