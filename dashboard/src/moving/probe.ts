// Questions about a machine's health. They carry no token, so it does not matter who hears them.

import { timeout } from "../signals.ts";
import { type Identity, isIdentity } from "./identity.ts";

const PROBE_MS_MAX = 15_000;

export interface Health {
  identity: Identity;
  /** Whether it can serve writes now. */
  isReady: boolean;
}

/** Null if no node answers at `origin`, or if the browser does not trust the one that does. */
export async function examine(origin: string): Promise<Health | null> {
  const [identity, readiness] = await Promise.all([identify(origin), get(`${origin}/readyz`)]);
  return identity && { identity, isReady: readiness?.ok ?? false };
}

export async function identify(origin: string): Promise<Identity | null> {
  const response = await get(`${origin}/v1/identity`);
  const told: unknown = await response?.json().catch(() => null);
  return isIdentity(told) ? told : null;
}

/**
 * Whether `origin` answers on a connection that the page does not otherwise use. On a slow network, other
 * probes wait behind the bytes of an upload. Browsers keep requests with credentials on separate connections.
 */
export async function answersApart(origin: string): Promise<boolean> {
  const apart = { mode: "no-cors", credentials: "include", redirect: "follow" } as const;
  return (await get(`${origin}/healthz`, apart)) !== null;
}

function get(url: string, options: RequestInit = {}): Promise<Response | null> {
  const signal = timeout(PROBE_MS_MAX);
  const plain = { cache: "no-store", credentials: "omit", redirect: "error", signal } as const;
  return fetch(url, { ...plain, ...options }).catch(() => null);
}

/** Resolves to undefined after `ms`. */
export function after(ms: number): Promise<undefined> {
  return new Promise((resolve) => setTimeout(() => resolve(undefined), ms));
}
