// Alarms as the node returns them, and the form's draft of a rule.

import { useAnswer } from "./answer.ts";
import { freeId, idOf } from "./ids.ts";
import { nameWords } from "./measure.ts";
import { numberOf, writeDecimal } from "./numbers.ts";
import type { Input, Schemas } from "./operations.ts";
import { plain } from "./words.ts";

export type Delivery = Schemas["AlarmDelivery"];
export type Alarm = Schemas["AlarmShown"];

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
  /** The revision that the form was opened with. Empty for a new alarm. */
  revision: string;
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
    revision: "",
    ...times,
  };
}

export function draftOf(alarm: Alarm): Draft {
  const { name, needs, series, silent, for_seconds, calm_seconds, webhooks, mqtt } = alarm;
  const [above, below] = [writeDecimal(alarm.above), writeDecimal(alarm.below)];
  const rule = { needs, series, above, below, silent, for_seconds, calm_seconds, webhooks, mqtt };
  return { name, revision: alarm.revision ?? "", ...rule };
}

export function inputOf(draft: Draft): Input<"action:alarm.set.v1"> {
  const { series, above, below, silent, ...common } = draft;
  if (draft.needs) return { ...common, replace: true };
  return {
    ...common,
    series,
    silent,
    replace: true,
    // The node would read a text too, but does not know the reader's language.
    above: numberOf(above),
    below: numberOf(below),
  };
}

/** The id of a new alarm. If its name has no Latin letter, it is called after what it watches. */
export function newIdOf({ name, needs, series }: Draft, taken: string[]): string {
  const subject = needs ? "problems" : series.split("/").slice(1).join(" ");
  return idOf(name) || freeId(idOf(subject) || "alarm", taken);
}

/** The node keeps no title for an alarm, so it goes by its id in words. */
export function alarmWords(id: string): string {
  return plain(nameWords(id));
}

/** Phone keyboards start with a capital, and people type spaces. */
export function nameOf({ name }: { name: string }): string {
  return name.trim().toLowerCase().replace(/\s+/g, "-");
}
