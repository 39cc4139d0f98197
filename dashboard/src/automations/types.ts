// The inputs and outputs of the operations on automations.

import type { JsonObject } from "../json.ts";

export type Action = { operation: string; input: JsonObject };

type Limits = { above?: number | null; below?: number | null };

export type When =
  | ({ kind: "limit"; series: string; release?: number | null } & Limits)
  | { kind: "change"; series: string }
  | { kind: "time"; at: string; until?: string | null }
  | { kind: "need"; id?: string | null };

export type Rule = {
  name: string;
  when: When;
  for_seconds?: number | null;
  only_between?: { from: string; to: string } | null;
  only_if?: ({ series: string } & Limits) | null;
  zone?: string | null;
  on: Action;
  off?: Action | null;
  silent?: "keep" | "on" | "off" | null;
  gap_seconds?: number | null;
};

export interface AutomationEvent {
  time_ms: number;
  kind: "on" | "off" | "held" | "failed" | "note";
  text: string;
}

export interface Automation {
  rule: Rule;
  sentence: string;
  by: string;
  state: "off" | "on" | "paused" | "stopped";
  why: string;
  /** Whether the action of the last switching is still to be done. */
  owes: boolean;
  failure?: string | null;
  /** The oldest first. */
  history: AutomationEvent[];
}

export interface Trial {
  events: AutomationEvent[];
  truncated: boolean;
}
