// Alarms as the node shows them, and the form's idea of a rule.

import { useAnswer } from "./answer.ts";
import type { JsonObject } from "./json.ts";

export interface Delivery {
  to: string;
  state: "owed" | "sent" | "failed";
  reason: string | null;
}

export interface Alarm {
  name: string;
  needs: boolean;
  series: string;
  unit: string;
  above: number | null;
  below: number | null;
  silent: boolean;
  for_seconds: number;
  calm_seconds: number;
  webhooks: string[];
  mqtt: boolean;
  rule: string;
  set_by: string;
  state: "quiet" | "waiting" | "on" | "removed";
  trouble: string | null;
  since_us: number | null;
  failing: Delivery[];
}

export interface AlarmList {
  alarms: Alarm[];
  hindrance?: { reason: string; command: string };
}

export interface AlarmDetails {
  alarm: Alarm;
  history: { id: string; time_us: number; text: string; deliveries: Delivery[] }[];
  lost: number;
}

/** Whether the only hindrance is that nobody has installed the shipped program. */
export function lacksProgram(list: AlarmList | null): boolean {
  return list?.hindrance?.command === "althing packages install alarm";
}

export function useAlarms() {
  return useAnswer<AlarmList>("query:alarm.list.v1");
}

/** A rule while a person edits it. The limits stay text, because the node reads commas and signs. */
export interface Draft {
  name: string;
  needs: boolean;
  series: string;
  above: string;
  below: string;
  silent: boolean;
  for_seconds: number;
  calm_seconds: number;
  webhooks: string[];
  mqtt: boolean;
}

export function newDraft(series: string): Draft {
  const times = { for_seconds: 600, calm_seconds: 60 };
  return {
    name: "",
    needs: false,
    series,
    above: "",
    below: "",
    silent: true,
    webhooks: [],
    mqtt: false,
    ...times,
  };
}

export function draftOf(alarm: Alarm): Draft {
  const { name, needs, series, silent, for_seconds, calm_seconds, webhooks, mqtt } = alarm;
  const [above, below] = [String(alarm.above ?? ""), String(alarm.below ?? "")];
  return { name, needs, series, above, below, silent, for_seconds, calm_seconds, webhooks, mqtt };
}

export function inputOf(draft: Draft): JsonObject {
  const { series, above, below, silent, ...common } = draft;
  if (draft.needs) return { ...common, name: nameOf(draft) };
  return {
    ...common,
    series,
    silent,
    name: nameOf(draft),
    above: above.trim() || null,
    below: below.trim() || null,
  };
}

/** The keyboard of a phone begins with a capital, and people write spaces. */
export function nameOf({ name }: { name: string }): string {
  return name.trim().toLowerCase().replace(/\s+/g, "-");
}
