// Sign-in codes, and what keeps a person signed in. Safari clears the storage of a site that is not used for a week.

import { access } from "./access.ts";
import { AWAY, Away, fetchOk, refusalIn } from "./api.ts";
import { server } from "./moving/server.ts";
import { isTabOnly, rememberResident, token } from "./session.ts";
import { timeout } from "./signals.ts";

/** Longer than the node waits for a leader. */
const REDEEM_MS_MAX = 30_000;

export interface Code {
  code: string;
  ttl_seconds: number;
}

/** Makes a code for the person with the public key `person`, or else for the one who is signed in. */
export async function newCode(person?: string): Promise<Code> {
  const body = JSON.stringify({ person });
  return (await fetchOk("/v1/sign-in/code", { method: "POST", body })).json();
}

export function isCode(text: string): boolean {
  return /^([a-z\d]{4}[\s-]*){3}$/i.test(text.trim());
}

/** Uses up `code` for a new device called `name`, and returns its token. */
export async function redeem(code: string, name: string): Promise<string> {
  const response = await fetch(`${server.value.origin}/v1/sign-in`, {
    method: "POST",
    body: JSON.stringify({ code, name }),
    credentials: "omit",
    signal: timeout(REDEEM_MS_MAX),
  }).catch(() => null);
  if (response === null) throw new Away(AWAY);
  const answer = await response.json().catch(() => null);
  if (typeof answer?.token !== "string") throw refusalIn(answer, response.status);
  return answer.token;
}

/** Once in each visit of a person, asks the browser to keep the sign-in. Also notes whether they live here. */
export function staySignedIn(): void {
  let handled: string | null = null;
  access.watch(() => {
    if (access.value === null || token.value === null) return;
    const isAtHome = access.value.mayConnect || access.value.mayVisitApps;
    rememberResident(isAtHome || access.value.may("status"));
    if (access.value.managesNode || token.value === handled) return;
    handled = token.value;
    // Firefox asks its user, which would puzzle a guest.
    if (isAtHome && !isTabOnly.value) navigator.storage?.persist().catch(() => {});
  });
}
