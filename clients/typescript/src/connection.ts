// One HTTP connection to one node. Not `fetch`, because that takes no certificate.

import * as http from "node:http";
import * as https from "node:https";
import { isIP, type Socket } from "node:net";
import { finished, type Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { type SecureContext, TLSSocket } from "node:tls";
import { AlthingError, unavailable } from "./error.js";
import { patience, watchSocket } from "./liveness.js";

export interface Message {
  method: "GET" | "POST" | "PUT";
  path: string;
  headers?: Record<string, string>;
  body?: string | Readable;
  timeoutMs?: number;
  signal?: AbortSignal | undefined;
}

/** What all connections of a client share. */
export interface Settings {
  token: string;
  /** The certificates to trust, if not those of Node.js. */
  trust: SecureContext | undefined;
  timeoutMs: number;
}

/** The answer of `GET /v1/identity`. It is empty if the server gives none. */
export type Identity = Record<string, unknown>;
export type Learn = (identity: Identity) => void;

/** A connection to the node at `url`. After an error it is useless: bytes may be left in it. */
export class Connection {
  /** Whether the last request can have left this machine. */
  hasSent = false;
  /** How many bytes of the last upload can have left, once the node has asked for them. */
  uploaded: number | undefined;
  private readonly agent: http.Agent;
  private socket: Socket | undefined;
  private probe: Connection | undefined;

  /** With `learn`, a request waits only as long as the node says who it is when asked. */
  constructor(
    private readonly url: string,
    private readonly settings: Settings,
    private readonly learn?: Learn,
  ) {
    const options = { keepAlive: true, maxSockets: 1 };
    const trust = settings.trust && { secureContext: settings.trust };
    this.agent = isEncrypted(url)
      ? new https.Agent({ ...options, ...trust })
      : new http.Agent(options);
  }

  /** Whether an idle connection is still open. */
  get isUsable(): boolean {
    return this.socket?.readyState === "open";
  }

  close(): void {
    this.agent.destroy();
    this.probe?.close();
  }

  /** Asks the node who it is, without the token. `peer` is the address to ask, if not that of the name. */
  async identify(signal?: AbortSignal, peer?: string): Promise<Identity> {
    const sent = this.request("/v1/identity", { ...pinned(this.url, peer), signal });
    const limitMs = Math.min(patience.reach, this.settings.timeoutMs);
    // The timeout of a socket counts twice while a handshake hangs.
    const timer = setTimeout(() => sent.destroy(new Error(`silent for ${limitMs} ms`)), limitMs);
    try {
      const answer = await new Promise<http.IncomingMessage>((resolve, reject) => {
        sent.on("response", resolve);
        sent.on("error", (error) => reject(failure(this.url, error, sent.socket)));
        sent.end();
      });
      return identityIn(await text(this.receive(answer)));
    } finally {
      clearTimeout(timer);
    }
  }

  /** Sends a request, and gives the JSON of the answer. */
  async json(message: Message): Promise<unknown> {
    const answer = await this.open(message);
    try {
      return JSON.parse(await text(answer));
    } catch (error) {
      throw this.cutOff(error);
    }
  }

  /** The body of `answer`. It ends with an error unless all of it has arrived. */
  async *receive(answer: http.IncomingMessage): AsyncGenerator<Buffer, void, void> {
    try {
      yield* answer;
    } catch (error) {
      throw this.cutOff(error);
    }
  }

  /** Sends a request, and gives the answer unless it is a refusal. */
  async open(message: Message): Promise<http.IncomingMessage> {
    const answer = await this.answer(message);
    if (answer.statusCode === 200) return answer;
    const said = await text(answer).catch(() => "");
    throw refusal(said) ?? unavailable(`node at ${this.url}: HTTP ${answer.statusCode}`);
  }

  private cutOff(error: unknown): AlthingError {
    return unavailable(`node at ${this.url}: its answer was cut off: ${error}`, error);
  }

  private answer(message: Message): Promise<http.IncomingMessage> {
    const { method, body, signal, timeoutMs: timeout = this.settings.timeoutMs } = message;
    // If the node hangs up on a body that it has refused, the failed write can hide its answer.
    const expect = typeof body === "object" ? { expect: "100-continue" } : {};
    const authorization = `Bearer ${this.settings.token}`;
    const headers = { authorization, ...expect, ...message.headers };
    this.hasSent = false;
    this.uploaded = undefined;
    return new Promise((resolve, reject) => {
      const sent = this.request(message.path, { method, headers, timeout, signal });
      sent.on("response", resolve);
      sent.on("socket", (socket) => this.follow(sent, socket));
      sent.on("timeout", () => sent.destroy(new Error(`silent for ${timeout} ms`)));
      sent.on("error", (error) => reject(failure(this.url, error, sent.socket)));
      if (typeof body === "object") this.upload(body, sent, reject);
      else sent.end(body);
    });
  }

  private request(path: string, options: https.RequestOptions): http.ClientRequest {
    const send = isEncrypted(this.url) ? https.request : http.request;
    const sent = send(new URL(path, this.url), { ...options, agent: this.agent });
    return sent.on("socket", (socket) => {
      this.socket = socket;
    });
  }

  /** Notes when `sent` leaves, and ends it if the machine at the other end dies. */
  private follow(sent: http.ClientRequest, socket: Socket): void {
    const leave = () => {
      this.hasSent = socket instanceof TLSSocket || staysOnThisMachine(socket);
      if (!this.hasSent) sent.destroy(unencrypted(this.url));
    };
    if (socket.connecting) {
      // This must run before the listener that writes the request.
      socket.prependOnceListener(socket instanceof TLSSocket ? "secureConnect" : "connect", leave);
    } else {
      leave();
    }
    if (!this.learn) return;
    const stop = watchSocket(
      socket,
      () => this.isAlive(socket),
      () => sent.destroy(new Error("its machine has fallen silent")),
    );
    sent.once("close", () => {
      stop();
      // A question that is still open would keep the process running.
      this.probe?.close();
      this.probe = undefined;
    });
  }

  private async isAlive(socket: Socket): Promise<boolean> {
    // The realm's name soon leads to another member, whose answer would prove nothing.
    const peer = socket.remoteAddress;
    if (peer === undefined) return false;
    this.probe ??= new Connection(this.url, this.settings);
    const identity = await this.probe.identify(undefined, peer).catch(() => undefined);
    if (identity) this.learn?.(identity);
    return identity !== undefined;
  }

  /** Sends `body` once the node asks for it. An error of `body` goes to `fail` as it is. */
  private upload(body: Readable, sent: http.ClientRequest, fail: (error: Error) => void): void {
    sent.once("continue", () => {
      this.uploaded = 0;
      body.pipe(sent);
      body.on("data", (piece: Buffer) => {
        this.uploaded = (this.uploaded ?? 0) + piece.length;
      });
    });
    sent.once("response", () => body.unpipe(sent));
    // This also reports an error from the time before the request.
    const stop = finished(body, (error) => {
      if (!error) return;
      fail(error);
      // Without the end of the request, the node stores nothing.
      if (!sent.writableEnded) sent.destroy();
    });
    sent.once("close", stop);
  }
}

export function isEncrypted(url: string): boolean {
  return url.startsWith("https:");
}

/** Options that lead to `peer`, while the certificate must still fit the host of `url`. */
function pinned(url: string, peer: string | undefined): https.RequestOptions {
  const { host, hostname } = new URL(url);
  const isName = !hostname.startsWith("[") && isIP(hostname) === 0;
  return peer && isName ? { hostname: peer, servername: hostname, headers: { host } } : {};
}

function identityIn(answer: string): Identity {
  try {
    return { ...JSON.parse(answer) };
  } catch {
    return {};
  }
}

function failure(url: string, error: Error, socket: Socket | null): AlthingError {
  if (error instanceof AlthingError) return error;
  const message = `node at ${url}: ${error.message || error}`;
  if (!(socket instanceof TLSSocket && socket.authorizationError)) {
    return unavailable(message, error);
  }
  const remedy = `${message}; name its certificate in caFile`;
  return new AlthingError({ kind: "denied", message: remedy }, { cause: error });
}

/** The node applies the same rule, but only once the token has crossed the network. */
function staysOnThisMachine({ remoteAddress, localAddress }: Socket): boolean {
  // A socket that has already closed carries nothing, and fails with its own error.
  if (remoteAddress === undefined) return true;
  return remoteAddress === localAddress || /^(::ffff:)?127\./.test(remoteAddress);
}

function unencrypted(url: string): AlthingError {
  const reason = "is on another machine, and the connection is not encrypted";
  const message = `node at ${url}: ${reason}, so the token was not sent; use https`;
  return new AlthingError({ kind: "denied", message });
}

/** The error in an answer or an event, if it has one. */
export function refusal(text: string): AlthingError | undefined {
  try {
    return new AlthingError(JSON.parse(text).error);
  } catch {
    return undefined;
  }
}
