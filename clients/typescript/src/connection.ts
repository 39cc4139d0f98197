// HTTP to one node. Not `fetch`, because that takes no certificate.

import { readFileSync } from "node:fs";
import * as http from "node:http";
import * as https from "node:https";
import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { TLSSocket } from "node:tls";
import { AlthingError, unavailable } from "./error.js";

export interface Options {
  /** Like `http://127.0.0.1:3000`. */
  url: string;
  token: string;
  /** File with the certificates (PEM) to trust for `https://`, such as the node's own. */
  caFile?: string;
  /** How long the node may be silent, in milliseconds. Default: 60,000. */
  timeoutMs?: number;
}

export interface Request {
  method: "GET" | "POST" | "PUT";
  path: string;
  headers?: Record<string, string>;
  body?: string | Readable;
  timeoutMs?: number;
  signal?: AbortSignal | undefined;
}

/** Connections to a node. They are kept, because each new one costs a handshake. */
export class Connections {
  private readonly send: typeof http.request;
  private readonly agent: http.Agent;

  constructor(private readonly options: Options) {
    const isEncrypted = options.url.startsWith("https:");
    const ca = options.caFile === undefined ? {} : { ca: readFileSync(options.caFile) };
    this.send = isEncrypted ? https.request : http.request;
    this.agent = isEncrypted
      ? new https.Agent({ keepAlive: true, ...ca })
      : new http.Agent({ keepAlive: true });
  }

  /** Posts JSON, and gives the JSON of the answer. */
  async call(path: string, input: unknown): Promise<unknown> {
    return this.json({ method: "POST", path, body: JSON.stringify(input) });
  }

  /** Sends a request, and gives the JSON of the answer. */
  async json(request: Request): Promise<unknown> {
    const answer = await this.open(request);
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
  async open(request: Request): Promise<http.IncomingMessage> {
    const answer = await this.answer(request);
    if (answer.statusCode === 200) return answer;
    const said = await text(answer).catch(() => "");
    throw refusal(said) ?? unavailable(`node at ${this.options.url}: HTTP ${answer.statusCode}`);
  }

  private cutOff(error: unknown): AlthingError {
    return unavailable(`node at ${this.options.url}: its answer was cut off: ${error}`, error);
  }

  private answer(request: Request): Promise<http.IncomingMessage> {
    const { url, token, timeoutMs = 60_000 } = this.options;
    const { body } = request;
    // If the node hangs up on a body that it has refused, the failed write can hide its answer.
    const expect = typeof body === "object" ? { expect: "100-continue" } : {};
    const options: http.RequestOptions = {
      agent: this.agent,
      method: request.method,
      headers: { authorization: `Bearer ${token.trim()}`, ...expect, ...request.headers },
      timeout: request.timeoutMs ?? timeoutMs,
    };
    if (request.signal) options.signal = request.signal;
    return new Promise((resolve, reject) => {
      const sent = this.send(new URL(request.path, url), options, resolve);
      sent.on("timeout", () => sent.destroy(new Error(`silent for ${options.timeout} ms`)));
      sent.on("error", (error) => reject(failure(url, error, sent.socket)));
      if (typeof body === "object") upload(body, sent, reject);
      else sent.end(body);
    });
  }
}

/** Sends `body` once the node asks for it. An error of `body` goes to `fail` as it is. */
function upload(body: Readable, sent: http.ClientRequest, fail: (error: Error) => void): void {
  sent.once("continue", () => body.pipe(sent));
  sent.once("response", () => body.unpipe(sent));
  body.once("error", fail);
  body.once("close", () => {
    // Without the end of the request, the node stores nothing.
    if (!sent.writableEnded) sent.destroy();
  });
}

function failure(url: string, error: Error, socket: Socket | null): AlthingError {
  const message = `node at ${url}: ${error.message || error}`;
  if (!(socket instanceof TLSSocket && socket.authorizationError)) {
    return unavailable(message, error);
  }
  const remedy = `${message}; name its certificate in caFile`;
  return new AlthingError({ kind: "denied", message: remedy }, { cause: error });
}

/** The error in an answer or an event, if it has one. */
export function refusal(text: string): AlthingError | undefined {
  try {
    return new AlthingError(JSON.parse(text).error);
  } catch {
    return undefined;
  }
}
