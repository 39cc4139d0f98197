// The sidecars in which the extension keeps its reading of a file.

import { isKind } from "../api.ts";
import { sidecarText } from "../entries.ts";
import { isObject, type Json, readAnswer } from "../json.ts";
import { EXTENSION, FIELDS, type Field, objectsIn, textIn } from "./receipt.ts";

export interface Source {
  /** The line of the text, from 1. Null for XML, headers, settings and corrections. */
  line: number | null;
  text: string;
}

export interface Reading {
  text: string;
  sources: Partial<Record<Field, Source | null>>;
  items: { name: string; amount: string }[];
  /** The name of the mail's attachment that has the values. */
  attachment: string;
  /** The language model that chose the values of `chosen`. */
  model: string;
  chosen: string[];
}

export async function readingOf(path: string): Promise<Reading> {
  const [text, json] = await Promise.all([sidecar(path, "ocr.txt"), sidecar(path, "receipt.json")]);
  const parsed = readAnswer(json || "{}");
  const fields = isObject(parsed) ? parsed : {};
  const advice = isObject(fields.model) ? fields.model : {};
  return {
    text,
    attachment: textIn(fields.attachment),
    model: textIn(advice.model),
    chosen: Array.isArray(advice.taken) ? advice.taken.map(textIn) : [],
    sources: Object.fromEntries(FIELDS.map((field) => [field, sourceOf(fields[field])])),
    items: objectsIn(fields.items).map(({ name, amount }) => ({
      name: textIn(name),
      amount: textIn(amount),
    })),
  };
}

/** Empty until the extension has written the sidecar. */
function sidecar(path: string, name: string): Promise<string> {
  return sidecarText(path, `extension:${EXTENSION}`, name).catch((error) => {
    if (isKind(error, "not-found")) return "";
    throw error;
  });
}

function sourceOf(field: Json | undefined): Source | null {
  if (!isObject(field) || !isObject(field.source)) return null;
  const { line, text } = field.source;
  return { line: typeof line === "number" ? line : null, text: textIn(text) };
}
