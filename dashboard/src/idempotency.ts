// Sends a replicated action until it is answered. Its idempotency key lets it take effect once.

import { identity } from "./moving/identity.ts";
import { after } from "./moving/probe.ts";
import { REPLICATED } from "./replicated.ts";

/** Long enough for an election, and for the page to move to another member. */
const PATIENCE_MS = 15_000;
const PAUSE_MS = 500;

/** The keys that the realm may forget. They go with the next action. */
const answered: string[] = [];

export function takesKey(operation: string): boolean {
  return REPLICATED.has(operation) && identity.value?.takes_idempotency_keys === true;
}

export async function sendOnce<T>(
  send: (headers: Record<string, string>) => Promise<T>,
  isUnanswered: (error: unknown) => boolean,
): Promise<T> {
  const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
  const headers = { "idempotency-key": key, "idempotency-release": answered.splice(0).join() };
  const endsMs = performance.now() + PATIENCE_MS;
  let isInDoubt = false;
  try {
    for (;;) {
      try {
        return await send(headers);
      } catch (error) {
        if (!isUnanswered(error)) throw error;
        isInDoubt = true;
        if (performance.now() > endsMs) throw error;
      }
      await after(PAUSE_MS);
    }
  } finally {
    // An attempt without an answer may still be on its way, and must find the key.
    if (!isInDoubt) answered.push(key);
  }
}
