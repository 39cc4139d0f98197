// What a node says of itself and of the other members. The browser keeps it for the day that the node is dead.

import { Cell } from "../cell.ts";

const KEY = "althing.identity";

export interface Member {
  /** Its public key. */
  node: string;
  /** Like `https://192.168.1.4:3000`. */
  url: string;
}

/** The answer of `/v1/identity`, which needs no token. A node without TLS omits the optional fields. */
export interface Identity {
  realm: string;
  node: string;
  is_self_made?: boolean;
  realm_url?: string;
  authority_id?: string;
  members?: Member[];
  takes_idempotency_keys?: boolean;
}

/** The newest identity from the page's own origin, or from a member that an earlier one listed. */
export const identity = new Cell<Identity | null>(kept());

export function learn(told: Identity): void {
  const text = JSON.stringify(told);
  if (text === JSON.stringify(identity.value)) return;
  identity.value = told;
  try {
    localStorage.setItem(KEY, text);
  } catch {
    // The browser keeps nothing: the page knows the members until it is loaded again.
  }
}

/** The members that may get the token, each with its address as an origin. */
export function members(): Member[] {
  return (identity.value?.members ?? [])
    .filter(({ url }) => /^https:\/\/[\w.:[\]-]+$/.test(url))
    .map(({ node, url }) => ({ node, url: url.replace(/:443$/, "") }));
}

export function hasOtherMembers(): boolean {
  return members().length > 1;
}

/** Whether `told` is of this realm, and of a node that is listed. */
export function isOfMember(told: Identity): boolean {
  return told.realm === identity.value?.realm && members().some(({ node }) => node === told.node);
}

export function isIdentity(value: unknown): value is Identity {
  const { realm, node, members = [] } = (value ?? {}) as Partial<Identity>;
  return (
    typeof realm === "string" &&
    typeof node === "string" &&
    Array.isArray(members) &&
    members.every((member) => typeof member?.url === "string")
  );
}

function kept(): Identity | null {
  try {
    const value: unknown = JSON.parse(localStorage.getItem(KEY) ?? "null");
    return isIdentity(value) ? value : null;
  } catch {
    return null;
  }
}
