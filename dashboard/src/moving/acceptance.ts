// Which members accept the token. Most tokens work at all of them, but some at one node only.

import { lastAcceptor, rememberAcceptor, token } from "../session.ts";
import { timeout } from "../signals.ts";
import { hasOtherMembers, members } from "./identity.ts";
import { identify } from "./probe.ts";
import type { Server } from "./server.ts";

/** An election may hold up the answer. Then slightly old values are better than none. */
const CATCH_UP_MS_MAX = 2_000;

/** The nodes that have refused the present token. */
export const refusers = new Set<string>();
token.watch(() => refusers.clear());

export function noteAccepted({ node }: Server, used: string | null): void {
  if (node === null || used !== token.value) return;
  refusers.delete(node);
  rememberAcceptor(node);
}

/** Whether a 401 from `at` ends the token. It does not if the token may be that of another node. */
export async function isRefusalFinal(at: Server, used: string | null): Promise<boolean> {
  if (!hasOtherMembers() || used !== token.value) return true;
  // The realm's name may lead to another node by now.
  const node = (await identify(at.origin))?.node;
  if (node === undefined) return false;
  const acceptor = members().find((member) => member.node === lastAcceptor());
  if (acceptor === undefined ? at.isOwnOrigin : acceptor.node === node) return true;
  refusers.add(node);
  return false;
}

/**
 * Shows the token to a member before the page moves there, and says whether it may. The read is linearizable:
 * once it is answered, the member has every change that the page has shown or made.
 */
export async function introduce(origin: string, node: string): Promise<boolean> {
  const response = await fetch(`${origin}/v1/call`, {
    method: "POST",
    headers: { authorization: `Bearer ${token.value}` },
    body: JSON.stringify({ operation: "query:access.key.v1", read: "linearizable" }),
    credentials: "omit",
    signal: timeout(CATCH_UP_MS_MAX),
  }).catch(() => null);
  if (response?.status === 401) refusers.add(node);
  return !refusers.has(node);
}
