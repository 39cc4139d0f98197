// A value for a schema: made in fields, or written as raw JSON.

import { type Json, read, readOrNot, write } from "../json.ts";
import { blank, fits, type Schema } from "../schema.ts";
import { JsonText } from "./json-text.tsx";
import { SchemaField } from "./schema-form.tsx";

/** What a person has composed so far: the value of the fields, or a text. */
export type Draft = { value: Json } | { text: string };

/** Without a schema there are no fields. */
export function draftFor(schema: Schema | null): Draft {
  return schema === null ? { text: "{}" } : { value: blank(schema, schema) };
}

export function jsonOf(draft: Draft): Json {
  return "text" in draft ? read(draft.text) : draft.value;
}

interface Props {
  schema: Schema | null;
  label: string;
  draft: Draft;
  onChange: (draft: Draft) => void;
}

export function Compose({ schema, label, draft, onChange }: Props) {
  if ("text" in draft || schema === null) {
    const text = "text" in draft ? draft.text : write(draft.value, 2);
    return <ByHand schema={schema} label={label} text={text} onChange={onChange} />;
  }
  return (
    <SchemaField
      root={schema}
      schema={schema}
      label={label}
      value={draft.value}
      onChange={(value) => onChange({ value })}
    />
  );
}

/** Turns the fields into a text. */
export function ToJson({ draft, onChange }: Pick<Props, "draft" | "onChange">) {
  if ("text" in draft) return null;
  return (
    <button type="button" class="quiet" onClick={() => onChange({ text: write(draft.value, 2) })}>
      Write JSON
    </button>
  );
}

function ByHand({ schema, label, text, onChange }: Omit<Props, "draft"> & { text: string }) {
  const written = readOrNot(text);
  const isBroken = written instanceof Error;
  const canShow = schema !== null && !isBroken && fits(schema, schema, written);
  return (
    <>
      <JsonText label={label} text={text} rows={6} onChange={(next) => onChange({ text: next })} />
      {schema !== null && (
        <button
          type="button"
          class="quiet"
          disabled={!canShow}
          onClick={() => !isBroken && onChange({ value: written })}
        >
          {canShow || isBroken ? "Back to the form" : "The form cannot show this"}
        </button>
      )}
    </>
  );
}
