// One way to ask the node: `POST /v1/call`, with the operations that every client uses.

import { sendOnce, takesKey } from "./idempotency.ts";
import { isObject, type Json, readAnswer, write } from "./json.ts";
import { isRefusalFinal, noteAccepted } from "./moving/acceptance.ts";
import { check } from "./moving/move.ts";
import { server } from "./moving/server.ts";
import type { Input, Operation, OperationWithOptionalInput, Output } from "./operations.ts";
import { endSession, token } from "./session.ts";
import { firstOf } from "./signals.ts";

/** How old an answer may be. Pages read what this node has: that works without a leader, too. */
export type Freshness = "local" | "linearizable";

/** The causes that the page acts on. The node has more. */
type Cause =
  | "handing-over"
  | "owners-only"
  | "private-folder"
  | "unknown-field"
  | "unknown-operation"
  | "would-lose-files";

/** The grant that the token would need. */
export interface MissingGrant {
  /** Like `sys/put`. */
  name: string;
  /** The command that adds the grant, safe to paste into a shell. */
  command: string | null;
}

/** An error from the node. Code decides by `kind` and `cause`; the message is only for display. */
export class Refusal extends Error {
  constructor(
    readonly kind: string,
    message: string,
    override readonly cause: string | null = null,
    readonly grant: MissingGrant | null = null,
  ) {
    super(message);
  }
}

export function hasCause(error: unknown, cause: Cause): boolean {
  return error instanceof Refusal && error.cause === cause;
}

export function isKind(error: unknown, kind: string): boolean {
  return error instanceof Refusal && error.kind === kind;
}

export function isDenied(error: Error | null): error is Refusal {
  return isKind(error, "denied");
}

/** Whether the member is older than the page, which may have moved there from another. */
export function needsUpgrade(error: unknown): boolean {
  return hasCause(error, "unknown-operation") || hasCause(error, "unknown-field");
}

/** No node answered. */
export class Away extends Error {}

/** A command here could start another realm: only the person knows how this node was started. */
export const AWAY =
  "The node is not responding. If it is yours and has stopped, start it the way you did before.";
const NOT_ACCEPTED =
  "This machine does not accept the sign-in, and the one that did is not responding.";

/** Runs an operation and returns its output. An action without a key is sent once, because it may have arrived. */
export function call<Name extends OperationWithOptionalInput>(
  operation: Name,
): Promise<Output<Name>>;
export function call<Name extends Operation>(
  operation: Name,
  input: Input<Name>,
  read?: Freshness,
): Promise<Output<Name>>;
export async function call<Name extends Operation>(
  operation: Name,
  input?: Input<Name>,
  read: Freshness = "local",
): Promise<unknown> {
  const body = write({ operation, input: (input ?? {}) as Json, read });
  // Signing out starts a call, and forgets the token before that is sent.
  const used = token.value;
  const send = async (headers = {}) => {
    const response = await request("/v1/call", { method: "POST", headers, body }, used);
    const answer = await bodyOf(response);
    if (!response.ok || !isObject(answer)) throw refusalIn(answer, response.status);
    return answer.output;
  };
  if (operation.startsWith("query:")) return atAnyMember(send);
  return (await takesKey(operation)) ? sendOnce(send, isUnanswered) : send();
}

/** A busy node says nothing about an earlier attempt that `isInDoubt`. */
function isUnanswered(error: unknown, isInDoubt: boolean): boolean {
  return (
    error instanceof Away ||
    isKind(error, "unavailable") ||
    (isInDoubt && isKind(error, "exhausted"))
  );
}

/** Runs `read`, and runs it again if its member has failed and the page has moved. */
export async function atAnyMember<T>(read: () => Promise<T>): Promise<T> {
  const at = server.value;
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof Away)) throw error;
    if (server.value === at) await check();
    if (server.value === at) throw error;
    return read();
  }
}

/** Sends a request with the current token. If the node rejects the token, the user is signed out. */
export async function request(
  path: string,
  options: RequestInit,
  used = token.value,
): Promise<Response> {
  const at = server.value;
  const signal = options.signal ? firstOf(options.signal, at.left) : at.left;
  const headers = { ...options.headers, authorization: `Bearer ${used}` };
  let response: Response;
  try {
    response = await fetch(at.origin + path, {
      ...options,
      headers,
      signal,
      cache: "no-store",
      credentials: "omit",
    });
    if (isGatewayError(response)) throw new Away(AWAY);
  } catch (error) {
    if (options.signal?.aborted) throw error;
    if (server.value === at) void check();
    throw new Away(AWAY);
  }
  at.heardMs = performance.now();
  if (response.status === 401) {
    if (!(await isRefusalFinal(at, used))) throw new Away(NOT_ACCEPTED);
    endSession(used);
    throw refusalIn(await bodyOf(response), response.status);
  }
  // A proxy's error says nothing about the token.
  if (response.ok) noteAccepted(at, used);
  return response;
}

/** Whether a proxy reports that it cannot reach the node. The node's own errors are JSON. */
function isGatewayError({ status, headers }: Response): boolean {
  return [502, 503, 504].includes(status) && headers.get("content-type") !== "application/json";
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
    const cause = typeof error.cause === "string" ? error.cause : null;
    return new Refusal(String(error.kind), error.message, cause, grantIn(error.grant));
  }
  return new Refusal("internal", `The node answered with status ${status} and gave no reason.`);
}

function grantIn(grant: Json | undefined): MissingGrant | null {
  if (!isObject(grant) || typeof grant.name !== "string") return null;
  return { name: grant.name, command: typeof grant.command === "string" ? grant.command : null };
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
