// Members of a realm, with real sockets and real TLS, that fail as a test tells them.

import { once } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import { type AddressInfo, createServer, type Socket } from "node:net";
import type { Certified } from "./mock.js";

const REALM = Buffer.alloc(32, 9);
export const SECRET = "althing_secret";

export type Serve = (response: http.ServerResponse, member: MockMember) => unknown;

/** By default, it answers each request with its `url`. */
export class MockMember {
  url = "";
  /** The requests that had the token. */
  readonly asked: { path: string | undefined; lastId: unknown }[] = [];
  /** The idempotency key of each of those, and the keys that it released. */
  readonly keys: [key: unknown, released: unknown][] = [];
  identity: Record<string, unknown> = {};
  serve: Serve = (response) => response.end(JSON.stringify(this.url));
  isSilent = false;
  /** It emits `greeted` whenever it has said who it is. */
  readonly listener = createServer((socket) => this.accept(socket));
  private readonly server: http.Server;
  private readonly sockets: Socket[] = [];

  private constructor(tls: Certified | undefined) {
    this.server = tls ? https.createServer(tls) : http.createServer();
    this.server.on("request", (request, response) => this.handle(request, response));
  }

  static async start(tls?: Certified): Promise<MockMember> {
    const member = new MockMember(tls);
    await once(member.listener.listen(0, "127.0.0.1"), "listening");
    const { port } = member.listener.address() as AddressInfo;
    member.url = `${tls ? "https" : "http"}://127.0.0.1:${port}`;
    return member;
  }

  /** Ends like a process: connections close, and new ones are refused. */
  kill(): void {
    this.listener.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private accept(socket: Socket): void {
    this.sockets.push(socket.on("error", () => {}));
    if (!this.isSilent) this.server.emit("connection", socket);
  }

  private handle({ url, headers }: http.IncomingMessage, response: http.ServerResponse): void {
    if (headers.authorization) {
      this.asked.push({ path: url, lastId: headers["last-event-id"] });
      this.keys.push([headers["idempotency-key"], headers["idempotency-release"]]);
    }
    if (this.isSilent) return;
    response.setHeader("althing-index", "41");
    if (url === "/v1/identity") {
      const identity = { realm: REALM.toString("hex"), url: this.url, ...this.identity };
      response.end(JSON.stringify(identity));
      this.listener.emit("greeted");
    } else {
      this.serve(response, this);
    }
  }
}

export const hangUp: Serve = (response) => response.destroy();

export const fallSilent: Serve = (_, member) => {
  member.isSilent = true;
};

export function answer(body: string): Serve {
  return (response) => response.end(body);
}

export function refuse(kind: string): Serve {
  const error = { kind, message: "no", cause: "why", retry_after_ms: 7 };
  return (response) => response.writeHead(503).end(JSON.stringify({ error }));
}

/** Sends the first part of an answer, and goes on with `fault`. */
export function begin(part: string, fault: Serve): Serve {
  return (response, member) => response.write(part, () => fault(response, member));
}

export function tokenOf(...urls: string[]): string {
  const field = (number: number, ...value: Buffer[]) => {
    const bytes = Buffer.concat(value);
    return Buffer.concat([Buffer.of((number << 3) | 2, bytes.length), bytes]);
  };
  const addresses = urls.map((url) => Buffer.from(url.replace("https://", "")));
  const nodes = addresses.map((each) => field(2, field(1, each), field(2, Buffer.alloc(32))));
  const tail = Buffer.concat([field(1, REALM), ...nodes, Buffer.alloc(4)]);
  return `${SECRET}.${tail.toString("base64url")}`;
}
