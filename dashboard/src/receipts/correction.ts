// A person's corrections. The extension reads them from a namespace of their own.

import type { JsonObject } from "../json.ts";
import { useSender } from "../send.ts";
import { readAmount } from "./money.ts";
import { CORRECTION, type Field, type Receipt } from "./receipt.ts";

export function useCorrection({ path, revision, content }: Receipt) {
  const { sending, isBusy, send } = useSender();
  const write = async (fields: JsonObject, replace: boolean) => {
    const answer = await send("action:vdfs.update_metadata.v1", {
      entry: path,
      namespace: CORRECTION,
      fields,
      replace,
      if_revision: revision,
    });
    return answer !== null;
  };
  return {
    sending,
    isBusy,
    /** The node merges the fields, so two people can correct different fields at once. */
    correct: (fields: JsonObject) => write({ ...fields, content }, false),
    undo: () => write({}, true),
  };
}

/** The correction for a typed text. An empty text returns null, which restores the recognised value. */
export function readField(field: Field, typed: string): string | null | Error {
  const text = typed.trim();
  if (text === "") return null;
  if (field === "total" || field === "tax") return readAmount(text);
  if (field !== "currency") return text;
  return /^[a-z]{3}$/i.test(text) ? text.toUpperCase() : new Error("Enter a code like EUR.");
}
