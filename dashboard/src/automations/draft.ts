// A rule while a person edits it. Numbers stay text until the rule is sent.

import { freeId, idOf } from "../ids.ts";
import { isObject, type JsonObject, readOrNot, write } from "../json.ts";
import { readDecimal } from "../numbers.ts";
import type { Operation } from "../operations.ts";
import type { InputKind } from "../switches.ts";
import type { Action, Rule, When } from "./types.ts";

/** The operations that the form has fields for. */
export const OPERATIONS = {
  publish: "action:mqtt.publish.v1",
  notice: "action:alarm.notify.v1",
  fan: "action:command.fan.v1",
  led: "action:command.led.v1",
  beep: "action:command.beep.v1",
  job: "action:jobs.dispatch.v1",
} satisfies Record<string, Operation>;

export type Kind = keyof typeof OPERATIONS;

/** `input` keeps the fields that the form does not show. */
export type Step =
  | { kind: "none" }
  | { kind: Exclude<Kind, "job">; input: JsonObject; isTyped?: true }
  | { kind: "job"; input: JsonObject; json: string }
  | { kind: "other"; operation: string; json: string };

/** A state is on above this limit, and off below it. */
export const HALFWAY = "0.5";

export interface Draft {
  /** The id. A new automation gets it when it is saved. */
  name: string;
  subject: "series" | "time" | "need";
  series: string;
  verb: "above" | "below" | "change";
  limit: string;
  release: string;
  /** The limit that the saved rule has for `series`. */
  savedLimit: "none" | "halfway" | "other";
  at: string;
  until: string;
  need: string;
  forSeconds: number;
  on: Step;
  off: Step;
  from: string;
  to: string;
  ifSeries: string;
  ifAbove: string;
  ifBelow: string;
  /** Empty leaves the choice to the node. */
  silent: "" | "keep" | "on" | "off";
  gapSeconds: number;
  zone: string;
}

export function newDraft(series: string): Draft {
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const draft = draftOf({ name: "", when: { kind: "limit", series }, on: NOTHING, zone });
  return { ...draft, on: { kind: "none" } };
}

const NOTHING: Action = { operation: "", input: {} };

export function draftOf(rule: Rule): Draft {
  const { when, only_between: between, only_if: condition } = rule;
  const limit = when.kind === "limit" ? when : null;
  const side = limit?.below == null ? "above" : "below";
  return {
    name: rule.name,
    subject: when.kind === "time" || when.kind === "need" ? when.kind : "series",
    series: "series" in when ? when.series : "",
    verb: when.kind === "change" ? "change" : side,
    limit: String(limit?.[side] ?? ""),
    release: String(limit?.release ?? ""),
    savedLimit: savedLimitOf(when),
    at: when.kind === "time" ? when.at : "",
    until: when.kind === "time" ? (when.until ?? "") : "",
    need: when.kind === "need" ? (when.id ?? "") : "",
    forSeconds: rule.for_seconds ?? 0,
    on: stepOf(rule.on),
    off: rule.off ? stepOf(rule.off) : { kind: "none" },
    from: between?.from ?? "",
    to: between?.to ?? "",
    ifSeries: condition?.series ?? "",
    ifAbove: String(condition?.above ?? ""),
    ifBelow: String(condition?.below ?? ""),
    silent: rule.silent ?? "",
    gapSeconds: rule.gap_seconds ?? 0,
    zone: rule.zone ?? "UTC",
  };
}

function savedLimitOf(when: When): Draft["savedLimit"] {
  if (when.kind !== "limit" || (when.above ?? when.below) == null) return "none";
  const isHalfway = String(when.above ?? when.below) === HALFWAY && when.release == null;
  return isHalfway ? "halfway" : "other";
}

/** How the form treats a series of `kind`. A limit that the words of that kind cannot say keeps its fields. */
export function treatedAs({ savedLimit }: Draft, kind: InputKind): InputKind {
  const hasWords = savedLimit === "none" || (savedLimit === "halfway" && kind === "state");
  return hasWords ? kind : "measurement";
}

/** `draft` with the values that the form does not ask for if its series is of `kind`. */
export function fitted(draft: Draft, kind: InputKind): Draft {
  const treated = treatedAs(draft, kind);
  if (treated === "state") return { ...draft, limit: HALFWAY, release: "" };
  return treated === "button" ? { ...draft, verb: "change" } : draft;
}

function stepOf({ operation, input }: Action): Step {
  const kind = (Object.keys(OPERATIONS) as Kind[]).find((it) => OPERATIONS[it] === operation);
  if (kind === undefined) return { kind: "other", operation, json: write(input, 2) };
  return kind === "job" ? { kind, input, json: write(input.arguments ?? {}, 2) } : { kind, input };
}

/** A change has no duration, so it has no second action. */
export function hasEnd({ subject, verb }: Draft): boolean {
  return subject !== "series" || verb !== "change";
}

export function hasLimit(draft: Draft): boolean {
  return draft.subject === "series" && hasEnd(draft);
}

export function canLast(draft: Draft): boolean {
  return draft.subject === "time" ? draft.until !== "" : hasEnd(draft);
}

/** Fields that the form hides for this kind of rule are left out. */
export function ruleOf(draft: Draft): Rule {
  const rule: Rule = {
    name: draft.name,
    when: whenOf(draft),
    for_seconds: canLast(draft) ? draft.forSeconds : 0,
    zone: draft.zone.trim() || "UTC",
    on: actionOf(draft.on) ?? NOTHING,
    gap_seconds: draft.gapSeconds,
  };
  const off = hasEnd(draft) ? actionOf(draft.off) : null;
  if (off !== null) rule.off = off;
  if (draft.from !== "" && draft.to !== "") {
    rule.only_between = { from: draft.from, to: draft.to };
  }
  if (draft.ifSeries !== "") {
    rule.only_if = {
      series: draft.ifSeries,
      above: numberOf(draft.ifAbove),
      below: numberOf(draft.ifBelow),
    };
  }
  if (hasLimit(draft) && draft.silent !== "") rule.silent = draft.silent;
  return rule;
}

function whenOf(draft: Draft): When {
  if (draft.subject === "time") {
    const { at, until } = draft;
    return until === "" ? { kind: "time", at } : { kind: "time", at, until };
  }
  if (draft.subject === "need") {
    const id = draft.need.trim();
    return id === "" ? { kind: "need" } : { kind: "need", id };
  }
  const { series, verb } = draft;
  if (verb === "change") return { kind: "change", series };
  const limit = numberOf(draft.limit);
  const release = numberOf(draft.release);
  if (verb === "above") return { kind: "limit", series, above: limit, release };
  return { kind: "limit", series, below: limit, release };
}

function actionOf(step: Step): Action | null {
  if (step.kind === "none") return null;
  if (step.kind === "other")
    return { operation: step.operation.trim(), input: objectOf(step.json) };
  const operation = OPERATIONS[step.kind];
  if (step.kind === "job") {
    return { operation, input: { ...step.input, arguments: objectOf(step.json) } };
  }
  return { operation, input: step.input };
}

/** The field accepts only an object or an empty text. */
function objectOf(text: string): JsonObject {
  const value = readOrNot(text);
  return !(value instanceof Error) && isObject(value) ? value : {};
}

/** The field accepts only a number or an empty text. */
function numberOf(text: string): number | null {
  const value = readDecimal(text);
  return value instanceof Error ? null : value;
}

/** The id of a new automation. It is never one of `taken`, because saving would replace that rule. */
export function freeName(draft: Draft, title: string, taken: string[]): string {
  const wish = title === "" ? suggestedName(draft) : idOf(title);
  return freeId(wish || "automation", taken);
}

export function suggestedName({ subject, series, at }: Draft): string {
  const about = {
    series: series.split("/").slice(-2).join("-"),
    time: `at-${at}`,
    need: "problems",
  };
  return (about[subject].toLowerCase().match(/[a-z0-9]+/g) ?? []).join("-").slice(0, 48);
}
