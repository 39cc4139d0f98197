// A receipt, from the metadata of its file. Every writer of the file can write that metadata, so
// no shape is taken on trust.

import type { TreeEntry } from "../entries.ts";
import { isObject, type Json, type JsonObject, write } from "../json.ts";
import { isAmount } from "./money.ts";

export const EXTENSION = "receipts";
export const FOLDER = "/receipts/";
export const CORRECTION = "receipts_correction";
export const FIELDS = ["merchant", "date", "total", "tax", "currency", "category"] as const;
const STATUSES = [
  "counted",
  "incomplete",
  "copy",
  "duplicate",
  "ignored",
  "waiting",
  "letter",
  "sample",
] as const;
/** The extension passes over these files. */
const SKIPPED = /\/\.|\/$|\.(json|txt|md|csv|ini|db|tmp|part|crdownload)$/i;

export type Field = (typeof FIELDS)[number];

export interface Doubt {
  field: string;
  reason: string;
  /** The likelier reading comes first. */
  candidates: string[];
}

/** A missing value is an empty text. */
export interface Receipt extends Record<Field, string> {
  path: string;
  revision: number;
  status: (typeof STATUSES)[number] | "unread" | "skipped" | "damaged";
  /** The file that counts instead. */
  sameAs: string;
  /** Names the bytes that the values come from. */
  content: string;
  doubts: Doubt[];
  correction: JsonObject;
  /** Whether the values lack the newest correction. */
  isPending: boolean;
  /** Whether the file has other bytes by now. */
  isOutdated: boolean;
}

export function textIn(value: Json | undefined): string {
  return typeof value === "string" ? value : "";
}

export function objectsIn(value: Json | undefined): JsonObject[] {
  return Array.isArray(value) ? value.filter(isObject) : [];
}

export function isField(name: string): name is Field {
  return FIELDS.some((field) => field === name);
}

export function receiptOf({
  path,
  revision,
  hash,
  metadata,
}: Pick<TreeEntry, "path" | "revision" | "hash" | "metadata">): Receipt {
  const summary = metadata[EXTENSION] ?? {};
  const correction = metadata[CORRECTION] ?? {};
  const content = textIn(summary.content) || hash;
  const values = Object.fromEntries(FIELDS.map((field) => [field, textIn(summary[field])]));
  return {
    ...(values as Record<Field, string>),
    path,
    revision,
    status: statusOf(path, metadata[EXTENSION]),
    sameAs: textIn(summary.same_as),
    content,
    doubts: objectsIn(summary.needs_review).map(({ field, reason, candidates }) => ({
      field: textIn(field),
      reason: textIn(reason),
      candidates: Array.isArray(candidates) ? candidates.map(textIn) : [],
    })),
    correction,
    isPending: !areEqual(correction, isObject(summary.correction) ? summary.correction : {}),
    isOutdated: content !== hash,
  };
}

function statusOf(path: string, summary: JsonObject | undefined): Receipt["status"] {
  if (summary === undefined) return SKIPPED.test(path) ? "skipped" : "unread";
  const status = STATUSES.find((known) => known === summary.status) ?? "damaged";
  const hasAmounts = [summary.total, summary.tax ?? "0"].map(textIn).every(isAmount);
  return status === "counted" && !hasAmounts ? "damaged" : status;
}

function areEqual(one: JsonObject, other: JsonObject): boolean {
  return Object.keys({ ...one, ...other }).every(
    (name) => write(one[name] ?? null) === write(other[name] ?? null),
  );
}

/** The doubts that a person can answer, and has not answered yet. */
export function openDoubts({ status, doubts, correction, isPending }: Receipt): Doubt[] {
  if (status === "waiting" || (isPending && correction.ignore === true)) return [];
  return doubts.filter(({ field }) => !(isPending && field in correction));
}
