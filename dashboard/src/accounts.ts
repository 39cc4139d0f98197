// The answers of the operations on credentials and mailboxes, and their states in words.

import type { Machine } from "./types.ts";

/** An item of `query:credentials.list.v1`. */
export interface Credential {
  name: string;
  kind: "webhook" | "password" | "api-key" | "oauth" | "unreadable";
  receivers?: string[];
  user?: string;
  state?: "connected" | "failing" | "reconnect";
  since_us?: number;
  reason?: string;
  command?: string;
}

/** An item of `query:mail.accounts.v1`. */
export interface Mailbox {
  name: string;
  state: "connecting" | "connected" | "failing" | "reconnect" | "fetched";
  address: string;
  folders: string[];
  path: string;
  last_mail_us?: number;
  mails: number;
  too_large: number;
  trouble?: string;
}

/** For each state, the state of a machine whose dot looks the same, and the words. */
export const STATES: Record<Mailbox["state"], [dot: Machine["state"], words: string]> = {
  connecting: ["catching-up", "connecting"],
  connected: ["well", "connected"],
  failing: ["away", "failing"],
  reconnect: ["unfit", "to reconnect"],
  fetched: ["catching-up", "fetched once"],
};

export const KINDS: Record<Credential["kind"], string> = {
  webhook: "The address of a webhook",
  password: "A password",
  "api-key": "An API key",
  oauth: "A login by OAuth",
  unreadable: "A damaged secret",
};
