// Calls of operations, and which of them may be sent twice.

import type { Request } from "./failover.js";

/** How fresh a read is. An index waits until the node has applied that entry. */
export type Read = "linearizable" | "local" | number;

export function callOf(operation: string, input: unknown, read: Read): Request<unknown> {
  const freshness = typeof read === "number" ? `at-least=${read}` : read;
  const path = `/v1/call/${operation}?${new URLSearchParams({ read: freshness })}`;
  const body = JSON.stringify(input);
  const isQuery = operation.startsWith("query:");
  const isRepeatable = isQuery || countsOnce(operation, input);
  return {
    async send(member, connection) {
      const output = await connection.json({ method: "POST", path, body });
      member.keep(connection);
      return output;
    },
    mayHaveHappened: () => !isQuery,
    mayRepeat: () => isRepeatable,
  };
}

/** Whether the realm recognises this action when it comes again. */
function countsOnce(operation: string, input: unknown): boolean {
  // A notice has such a key too, but only its receiver looks at it.
  if (operation === "action:jobs.dispatch.v1") return hasKey(input);
  if (operation !== "action:jobs.dispatch_many.v1") return false;
  const { jobs } = input as { jobs?: unknown };
  return Array.isArray(jobs) && jobs.every(hasKey);
}

function hasKey(job: unknown): boolean {
  return Boolean((job as { idempotency_key?: unknown } | null)?.idempotency_key);
}
