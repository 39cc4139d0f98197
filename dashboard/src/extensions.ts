// The answers of the operations on extensions, and their states in words.

import { type Answered, useAnswer } from "./answer.ts";
import { isDenied } from "./api.ts";
import type { Machine } from "./types.ts";
import { plain } from "./words.ts";

export type Permit = { program: string; method: string; prefix: string };

export interface Extension {
  name: string;
  state: "waiting" | "starting" | "running" | "failing" | "disabled";
  trouble: string | null;
  skipped: number;
  instances: Instance[];
  needs_rekey: boolean;
  active: Version | null;
  staged: Version | null;
  waits_for: string[];
  settings: Record<string, string>;
  grants: { grant: Permit; words: string }[];
}

export interface Instance {
  member: number;
  state: Extension["state"];
  /** Null if the member does not answer. */
  lag: { events: number; oldest_us: number | null } | null;
}

export interface Version {
  id: string;
  version: string;
  description: string;
  publisher: string | null;
  events: string[];
  topics: string[];
  limits: Record<string, number>;
  requests: GrantRequest[];
}

export interface GrantRequest {
  /** The author wrote the reason, and the node wrote the words. */
  reason: string;
  words: string[];
  grants: Permit[];
  granted: boolean;
}

/** An item of `query:extension.audit.v1`. */
export interface Called {
  time_us: number;
  operation: string;
  target: string | null;
  index: number | null;
  error: string | null;
  count: number;
}

/** An item of `query:extension.logs.v1`. */
export interface Logged {
  time_us: number;
  level: string;
  text: string;
}

/** For each state, the state of a machine whose dot looks the same, and the words. */
export const STATES: Record<Extension["state"], [dot: Machine["state"], words: string]> = {
  waiting: ["unfit", "waits for your answer"],
  starting: ["catching-up", "starts"],
  running: ["well", "runs"],
  failing: ["away", "is failing"],
  disabled: ["catching-up", "is disabled"],
};

export function useExtension(name: string): Answered<Extension> {
  const { value, error } = useAnswer<{ extensions: Extension[] }>("query:extension.list.v1", {
    name,
  });
  return { value: isDenied(error) ? null : (value?.extensions[0] ?? null), error };
}

export function versionName({ version, id }: Version): string {
  return plain(version) || id.slice(0, 8);
}

export function lacksGrants({ active }: Extension): boolean {
  return active?.requests.some(({ granted }) => !granted) ?? false;
}

export function isAmong(permits: Permit[], { program, method, prefix }: Permit): boolean {
  return permits.some(
    (one) => one.program === program && one.method === method && one.prefix === prefix,
  );
}
