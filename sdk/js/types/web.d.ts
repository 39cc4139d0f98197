import type { Bytes } from "./index.js";

/** Named values in the order sent. A name may occur more than once. */
export interface Fields {
  /** The first value of `name`. */
  get(name: string): string | null;
  getAll(name: string): string[];
  entries(): IterableIterator<[name: string, value: string]>;
}

/** An HTTP request. Its methods throw a `BadRequest` if the body is malformed. */
export interface Request {
  readonly method: string;
  /** Percent-decoded, without the query. */
  readonly path: string;
  readonly query: Fields;
  /** Names are case-insensitive. */
  readonly headers: Fields;
  /** The id of the signed-in person, or `null` for a webhook. */
  readonly visitor: string | null;
  /** What that person is called. Show this, but decide by `visitor`, because a name can change. */
  readonly visitorName: string | null;
  /** The label of the webhook, or `null` for a person. */
  readonly hook: string | null;
  readonly body: Uint8Array;
  text(): string;
  json(): unknown;
  /** Parses a URL-encoded form. */
  form(): Fields;
}

export interface ResponseOptions {
  /** 200 by default. */
  status?: number;
  /** An array of values, or several pairs of one name, repeat the header. */
  headers?: Record<string, string | string[]> | Iterable<[string, string]>;
}

/** An HTTP response. */
export class Response {
  constructor(body?: Bytes | null, options?: ResponseOptions);
  static text(text: string, options?: ResponseOptions): Response;
  /** Pass any text that you insert through `escapeHtml`. */
  static html(html: string, options?: ResponseOptions): Response;
  static json(value: unknown, options?: ResponseOptions): Response;
  /** The stored file at `path`, of any size. The node streams it, and serves ranges. */
  static file(path: string, options?: Pick<ResponseOptions, "headers">): Response;
  /** With the default status, 303, the browser follows with a GET. */
  static redirect(url: string, status?: number): Response;
  readonly status: number;
  /** Names are in lower case. */
  readonly headers: Record<string, string | string[]>;
  readonly body: Uint8Array;
  text(): string;
  json(): unknown;
}

/** Unless the handler catches it, the sender gets status 400 and the message. */
export class BadRequest extends Error {}

/** Makes `text` safe between tags and in quoted attributes. */
export function escapeHtml(text: string): string;
