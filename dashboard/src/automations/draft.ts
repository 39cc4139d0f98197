// A rule while a person edits it. Numbers stay text until the rule is sent.

import { freeId, idOf } from "../ids.ts";
import { isObject, type JsonObject, readOrNot, write } from "../json.ts";
import { numberOf, writeDecimal } from "../numbers.ts";
import type { Operation } from "../operations.ts";
import type { InputKind } from "../switches.ts";
import { timeParts } from "./times.ts";
import type { Action, Condition, Rule, Weekday, When } from "./types.ts";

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

export const NO_STEP: Step = { kind: "none" };

/** A state is on above this limit, and off below it. */
export const HALFWAY = writeDecimal(0.5);

export interface ConditionDraft {
  /** Empty if none is chosen. */
  series: string;
  above: string;
  below: string;
}

export interface Draft {
  /** The id. A new automation gets it when it is saved. */
  name: string;
  subject: "series" | "time" | "need";
  series: string;
  alsoSeries: string[];
  /** Whether all series must meet the limit, and not just one. */
  all: boolean;
  crossing: boolean;
  verb: "above" | "below" | "change";
  limit: string;
  release: string;
  /** The limit that the saved rule has for `series`. */
  savedLimit: "none" | "halfway" | "other";
  at: string;
  until: string;
  need: string;
  forSeconds: number;
  staySeconds: number | null;
  /** Never empty, like `off` and `conditions`: the form always has a first row. */
  on: Step[];
  off: Step[];
  from: string;
  to: string;
  /** Empty for all days. */
  days: Weekday[];
  place: { latitude: string; longitude: string } | null;
  conditions: ConditionDraft[];
  /** Empty leaves the choice to the node. */
  silent: "" | "keep" | "on" | "off";
  gapSeconds: number;
  zone: string;
}

export function newDraft(series: string): Draft {
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const draft = draftOf({ name: "", when: { kind: "limit", series }, on: NOTHING, zone });
  return { ...draft, on: [NO_STEP] };
}

const NOTHING: Action = { operation: "", input: {} };

export function draftOf(rule: Rule): Draft {
  const { when, only_between: between, place } = rule;
  const limit = when.kind === "limit" ? when : null;
  const side = limit?.below == null ? "above" : "below";
  return {
    name: rule.name,
    subject: when.kind === "time" || when.kind === "need" ? when.kind : "series",
    series: "series" in when ? when.series : "",
    verb: when.kind === "change" ? "change" : side,
    limit: writeDecimal(limit?.[side]),
    release: writeDecimal(limit?.release),
    savedLimit: savedLimitOf(when),
    at: when.kind === "time" ? when.at : "",
    until: when.kind === "time" ? (when.until ?? "") : "",
    need: when.kind === "need" ? (when.id ?? "") : "",
    forSeconds: rule.for_seconds ?? 0,
    alsoSeries: rule.also_series ?? [],
    all: rule.all ?? false,
    crossing: rule.crossing ?? false,
    staySeconds: rule.stay_seconds ?? null,
    on: [rule.on, ...(rule.also_on ?? [])].map(stepOf),
    off: rule.off ? [rule.off, ...(rule.also_off ?? [])].map(stepOf) : [NO_STEP],
    from: between?.from ?? "",
    to: between?.to ?? "",
    days: rule.days ?? [],
    place: place
      ? { latitude: writeDecimal(place.latitude), longitude: writeDecimal(place.longitude) }
      : null,
    conditions: [rule.only_if ?? { series: "" }, ...(rule.also_if ?? [])].map(conditionDraftOf),
    silent: rule.silent ?? "",
    gapSeconds: rule.gap_seconds ?? 0,
    zone: rule.zone ?? "",
  };
}

function conditionDraftOf({ series, above, below }: Condition): ConditionDraft {
  return { series, above: writeDecimal(above), below: writeDecimal(below) };
}

function savedLimitOf(when: When): Draft["savedLimit"] {
  if (when.kind !== "limit" || (when.above ?? when.below) == null) return "none";
  const isHalfway = writeDecimal(when.above ?? when.below) === HALFWAY && when.release == null;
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
  if (kind !== "job") return { kind, input };
  // Only an object is edited as text. Anything else stays in the input.
  const { arguments: given = null, ...rest } = input;
  return isObject(given) ? { kind, input: rest, json: write(given, 2) } : { kind, input, json: "" };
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

export function followsSun({ subject, at, until, from, to }: Draft): boolean {
  const times = subject === "time" ? [at, until, from, to] : [from, to];
  return times.some((time) => timeParts(time).sun !== "");
}

/** Leaves out the fields that are unused, or that this kind of rule cannot have. */
export function ruleOf(draft: Draft): Rule {
  const rule: Rule = {
    name: draft.name,
    when: whenOf(draft),
    for_seconds: canLast(draft) ? draft.forSeconds : 0,
    gap_seconds: draft.gapSeconds,
    ...actionFields(draft),
    ...conditionFields(draft),
    ...timeFields(draft),
    ...(hasLimit(draft) && limitFields(draft)),
  };
  if (draft.silent !== "") rule.silent = draft.silent;
  return rule;
}

function actionFields(draft: Draft): Pick<Rule, "on" | "off" | "also_on" | "also_off"> {
  const actionsOf = (steps: Step[]) => steps.flatMap((step) => actionOf(step) ?? []);
  const [on = NOTHING, ...alsoOn] = actionsOf(draft.on);
  const [off, ...alsoOff] = hasEnd(draft) ? actionsOf(draft.off) : [];
  return {
    on,
    ...(off && { off }),
    ...(alsoOn.length > 0 && { also_on: alsoOn }),
    ...(alsoOff.length > 0 && { also_off: alsoOff }),
  };
}

function conditionFields({ conditions }: Draft): Partial<Rule> {
  const [first, ...others] = conditions.map(conditionOf);
  const chosen = others.filter(({ series }) => series !== "");
  return {
    ...(first?.series && { only_if: first }),
    ...(chosen.length > 0 && { also_if: chosen }),
  };
}

function conditionOf({ series, above, below }: ConditionDraft): Condition {
  return { series, above: numberOf(above), below: numberOf(below) };
}

function timeFields(draft: Draft): Partial<Rule> {
  const { from, to, days, place, staySeconds } = draft;
  const zone = draft.zone.trim();
  const latitude = numberOf(place?.latitude ?? "");
  const longitude = numberOf(place?.longitude ?? "");
  const hasPlace = followsSun(draft) && latitude !== null && longitude !== null;
  return {
    ...(zone !== "" && { zone }),
    ...(from !== "" && to !== "" && { only_between: { from, to } }),
    ...(days.length > 0 && { days }),
    ...(hasPlace && { place: { latitude, longitude } }),
    ...(canLast(draft) && staySeconds !== null && { stay_seconds: staySeconds }),
  };
}

function limitFields({ alsoSeries, all, crossing }: Draft): Partial<Rule> {
  return {
    ...(alsoSeries.length > 0 && { also_series: alsoSeries }),
    ...(all && { all }),
    ...(crossing && { crossing }),
  };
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
  if (step.kind === "job" && step.json.trim() !== "") {
    return { operation, input: { ...step.input, arguments: objectOf(step.json) } };
  }
  return { operation, input: step.input };
}

/** The field accepts only an object or an empty text. */
function objectOf(text: string): JsonObject {
  const value = readOrNot(text);
  return !(value instanceof Error) && isObject(value) ? value : {};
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
