// One way to ask the node: `POST /v1/call`, with the operations that every client uses.

import { isObject, type Json, type JsonObject, readAnswer, write } from "./json.ts";
import { signOut, token } from "./session.ts";

/** How old an answer may be. Pages read what this node has: that works without a leader, too. */
export type Freshness = "local" | "linearizable";

/** What a node refused, in its words. */
export class Refusal extends Error {
  constructor(
    readonly kind: string,
    message: string,
  ) {
    super(message);
  }
}

export function isKind(error: unknown, kind: string): boolean {
  return error instanceof Refusal && error.kind === kind;
}

export function isDenied(error: Error | null): error is Refusal {
  return isKind(error, "denied");
}

/** No node answered. */
export class Away extends Error {}

/** A command here could start another realm: only the person knows how this node was started. */
const AWAY = "The node does not answer. If it does not run, start it as you did before.";

/** Runs an operation and gives its output. */
export async function call<T>(
  operation: string,
  input: JsonObject = {},
  read: Freshness = "local",
): Promise<T> {
  const body = write({ operation, input, read });
  const response = await request("/v1/call", { method: "POST", body });
  const answer = await bodyOf(response);
  if (!response.ok || !isObject(answer)) throw refusalIn(answer, response.status);
  // The operation's schema promises this shape.
  return answer.output as T;
}

/** Sends a request in the name of who is signed in. Whose token is refused has to sign in again. */
export async function request(path: string, options: RequestInit): Promise<Response> {
  const used = token.value;
  const headers = { ...options.headers, authorization: `Bearer ${used}` };
  let response: Response;
  try {
    response = await fetch(path, { ...options, headers, cache: "no-store", credentials: "omit" });
  } catch (error) {
    if (options.signal?.aborted) throw error;
    throw new Away(AWAY);
  }
  if (response.status === 401) {
    signOut(
      "This node does not know the token. It may have been revoked, or its time is over. If somebody sent you this link, ask for a new one.",
      used,
    );
    throw refusalIn(await bodyOf(response), response.status);
  }
  return response;
}

/** Like `request`, but every refusal is thrown. */
export async function fetchOk(path: string, options: RequestInit): Promise<Response> {
  const response = await request(path, options);
  if (!response.ok) throw refusalIn(await bodyOf(response), response.status);
  return response;
}

export function refusalIn(answer: Json, status: number): Refusal {
  const error = isObject(answer) ? answer.error : undefined;
  if (isObject(error) && typeof error.message === "string") {
    return new Refusal(String(error.kind), error.message);
  }
  return new Refusal("internal", `The node answered with status ${status} and without a reason.`);
}

async function bodyOf(response: Response): Promise<Json> {
  let text: string;
  try {
    text = await response.text();
  } catch {
    throw new Away(AWAY);
  }
  try {
    return readAnswer(text);
  } catch {
    return null;
  }
}
