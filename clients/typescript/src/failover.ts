// Takes a request from member to member, as far as that is safe.

import assert from "node:assert";
import type { Connection } from "./connection.js";
import { AlthingError, reworded } from "./error.js";
import type { Member } from "./member.js";
import type { Members } from "./members.js";

const DOUBT = "it may or may not have happened, so read the state before you send it again";

/** Something to ask of a member. The defaults are those of a request that only reads. */
export interface Request<T> {
  /** Asks `member`. On success, this must keep or close `connection`. */
  send(member: Member, connection: Connection): Promise<T>;
  /** Whether another member may do better. Default: if the kind is `unavailable`. */
  isFaultOfMember?(error: AlthingError): boolean;
  /** Whether the attempt that failed on `connection` may have changed the realm. Default: no. */
  mayHaveHappened?(connection: Connection): boolean;
  /** Whether another attempt may follow the one that failed on `connection`. Default: yes. */
  mayRepeat?(connection: Connection): boolean;
  /** Whether `send` must know what the member says of itself. */
  needsIdentity?: boolean;
  signal?: AbortSignal | undefined;
}

interface Failure {
  error: AlthingError;
  wasAsked: boolean;
  isInDoubt: boolean;
}

/** Asks each member at most once, until one answers. */
export async function perform<T>(members: Members, request: Request<T>): Promise<T> {
  const failures = new Map<string, Failure>();
  for (let member = members.next(failures); member; member = members.next(failures)) {
    let connection: Connection | undefined;
    try {
      connection = await member.take(request.signal, request.needsIdentity);
      const answer = await request.send(member, connection);
      members.served(member);
      return answer;
    } catch (error) {
      connection?.close();
      if (!(error instanceof AlthingError) || request.signal?.aborted) throw error;
      const used = connection?.hasSent ? connection : undefined;
      const mayMove = request.isFaultOfMember?.(error) ?? error.kind === "unavailable";
      if (used && !mayMove) throw error;
      members.failed(member);
      const isInDoubt = used !== undefined && request.mayHaveHappened?.(used) === true;
      failures.set(member.url, { error, wasAsked: used !== undefined, isInDoubt });
      if (used && request.mayRepeat?.(used) === false) break;
    }
  }
  throw summary(failures, members.usual.url);
}

/**
 * One error for all attempts. Its kind is that of a member that was asked, or else of the usual one.
 * So a certificate that is unknown at another address does not make a restart look like a denial.
 */
function summary(failures: Map<string, Failure>, usual: string): AlthingError {
  const every = [...failures.values()];
  const lead = every.find(({ wasAsked }) => wasAsked) ?? failures.get(usual) ?? every[0];
  assert(lead, "a client knows at least one member");
  const messages = new Set([lead, ...every].map(({ error }) => error.message));
  if (every.some(({ isInDoubt }) => isInDoubt)) messages.add(DOUBT);
  return reworded(lead.error, [...messages].join("; "));
}
