// Sends a replicated action until it is answered. Its idempotency key lets it take effect once.

import { after, identify } from "./moving/probe.ts";
import { server } from "./moving/server.ts";
import { REPLICATED } from "./replicated.ts";

/** Long enough for an election, and for the page to move to another member. */
const PATIENCE_MS = 15_000;
const PAUSE_MS = 500;

/** The keys that the realm may forget. They go with the next action. */
const answered: string[] = [];
/** Once a realm honours keys, it always will. */
let isHonoured = false;

export async function takesKey(operation: string): Promise<boolean> {
  if (!REPLICATED.has(operation)) return false;
  isHonoured ||= (await identify(server.value.origin))?.takes_idempotency_keys === true;
  return isHonoured;
}

export async function sendOnce<T>(
  send: (headers: Record<string, string>) => Promise<T>,
  isUnanswered: (error: unknown, isInDoubt: boolean) => boolean,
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
        if (!isUnanswered(error, isInDoubt)) throw error;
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
