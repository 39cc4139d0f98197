// The answers of the operations on credentials and mailboxes, and their states in words.

import { freeId, idOf } from "./ids.ts";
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

/** The name of each service that takes notifications at a webhook, and an example of its address. */
export const SERVICES = {
  ntfy: ["ntfy", "https://ntfy.sh/TOPIC"],
  gotify: ["Gotify", "https://HOST/message?token=TOKEN"],
  discord: ["Discord", "https://discord.com/api/webhooks/…"],
  slack: ["Slack", "https://hooks.slack.com/services/…"],
  webhook: ["Another webhook, as JSON", "https://…"],
} as const;

export type Service = keyof typeof SERVICES;

export function formatOf(service: Service) {
  return service === "webhook" ? null : service;
}

/** The id for a typed name. Programs ask for credentials and senders by id, so a name that is one stays as it is. */
export function idFor(typed: string, fallback: string, taken: string[]): string {
  const name = typed.trim();
  return /^[a-z0-9_-]+$/.test(name) ? name : idOf(name) || freeId(fallback, taken);
}
