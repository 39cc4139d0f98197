// The answers of the operations on credentials and mailboxes, and their states in words.

import type { Schemas } from "./operations.ts";
import type { Machine } from "./types.ts";

export type Credential = Schemas["Credential"];
export type Mailbox = Schemas["MailAccount"];

/** For each state, the state of a machine whose dot looks the same, and the words. */
export const STATES: Record<Mailbox["state"], [dot: Machine["state"], words: string]> = {
  connecting: ["catching-up", "connecting"],
  connected: ["well", "connected"],
  failing: ["away", "failing"],
  reconnect: ["unfit", "needs reconnecting"],
  fetched: ["catching-up", "fetched once"],
};

export const KINDS: Record<Credential["kind"], string> = {
  webhook: "A webhook address",
  password: "A password",
  "api-key": "An API key",
  oauth: "An OAuth login",
  unreadable: "A damaged secret",
};

/** The secrets that a person types, by the kind of credential. */
export const SECRETS = { password: "Password", "api-key": "API key", webhook: "Webhook address" };

export function isTyped(kind: Credential["kind"]): kind is keyof typeof SECRETS {
  return Object.hasOwn(SECRETS, kind);
}
