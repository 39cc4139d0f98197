// Alarms as the node returns them, and the form's draft of a rule.

import { useAnswer } from "./answer.ts";
import { numberOf, writeDecimal } from "./numbers.ts";
import type { Input, Schemas } from "./operations.ts";

export type Delivery = Schemas["AlarmDelivery"];
export type Alarm = Schemas["AlarmShown"];
export type AlarmList = Schemas["AlarmList"];

/** Whether the only blocker is that the bundled program is not installed. */
export function lacksProgram(list: AlarmList | null): boolean {
  return list?.hindrance?.command === "althing packages install alarm";
}

export function useAlarms() {
  return useAnswer("query:alarm.list.v1");
}

/** A rule while it is being edited. The limits stay text until the rule is sent. */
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
  const [above, below] = [writeDecimal(alarm.above), writeDecimal(alarm.below)];
  return { name, needs, series, above, below, silent, for_seconds, calm_seconds, webhooks, mqtt };
}

export function inputOf(draft: Draft): Input<"action:alarm.set.v1"> {
  const { series, above, below, silent, ...common } = draft;
  if (draft.needs) return { ...common, name: nameOf(draft) };
  return {
    ...common,
    series,
    silent,
    name: nameOf(draft),
    // The node would read a text too, but does not know the reader's language.
    above: numberOf(above),
    below: numberOf(below),
  };
}

/** Phone keyboards start with a capital, and people type spaces. */
export function nameOf({ name }: { name: string }): string {
  return name.trim().toLowerCase().replace(/\s+/g, "-");
}
