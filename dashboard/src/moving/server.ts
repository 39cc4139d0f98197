// The member that gets the page's requests. The page itself stays at its origin, with its token and its uploads.

import { Cell } from "../cell.ts";

export class Server {
  /** When it last answered a request, by `performance.now()`. */
  heardMs = 0;
  private readonly leaving = new AbortController();

  constructor(
    readonly origin: string,
    /** The node that answered there last. Behind the realm's name, it changes. */
    public node: string | null,
  ) {}

  get isOwnOrigin(): boolean {
    return this.origin === location.origin;
  }

  /** Aborts when the page moves on: a request to a silent machine would hang for minutes. */
  get left(): AbortSignal {
    return this.leaving.signal;
  }

  replaceBy(next: Server): void {
    server.value = next;
    this.leaving.abort();
  }
}

// Unit tests load this module outside a browser.
export const server = new Cell(new Server(globalThis.location?.origin ?? "", null));
