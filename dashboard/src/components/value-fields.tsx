// Fields for a single value of a JSON schema, and the words beside them.

import { useId, useState } from "preact/hooks";
import { type Json, readOrNot, write } from "../json.ts";
import { writeDecimal } from "../numbers.ts";
import { readNumber, resolve, type Schema } from "../schema.ts";
import { plain } from "../words.ts";
import { JsonText } from "./json-text.tsx";

export interface Props {
  /** Where references lead. */
  root: Schema;
  schema: Schema;
  value: Json;
  onChange: (value: Json) => void;
  label: string;
}

export function hintOf(root: Schema, schema: Schema): string {
  const { description } = resolve(root, schema);
  return typeof description === "string" ? plain(description) : "";
}

/** The text of a field that is left out, and what the program takes in its place. */
export function hintWithout(root: Schema, schema: Schema): string {
  const { default: start = null } = resolve(root, schema);
  const otherwise = typeof start === "object" ? "" : `Otherwise it is ${write(start)}.`;
  return [hintOf(root, schema), otherwise].filter(Boolean).join(" ");
}

/** The label of an unnamed value: the schema's title, if it has one. */
export function titleOf(root: Schema, schema: Schema, otherwise: string): string {
  const { title } = resolve(root, schema);
  return typeof title === "string" ? plain(title) : otherwise;
}

interface CheckProps {
  label: string;
  hint: string;
  isOn: boolean;
  onChange: (isOn: boolean) => void;
}

export function Check({ label, hint, isOn, onChange }: CheckProps) {
  const id = useId();
  return (
    <div>
      <label class="check">
        <input
          type="checkbox"
          checked={isOn}
          aria-describedby={id}
          onChange={(event) => onChange(event.currentTarget.checked)}
        />
        {label}
      </label>
      <p class="hint" id={id}>
        {hint}
      </p>
    </div>
  );
}

export function Text({ root, schema, value, onChange, label }: Props) {
  const known = resolve(root, schema);
  const length = (bound: Json | undefined) => (typeof bound === "number" ? bound : undefined);
  return (
    <TextInput
      label={label}
      hint={hintOf(root, schema)}
      value={typeof value === "string" ? value : ""}
      minLength={length(known.minLength)}
      maxLength={length(known.maxLength)}
      onChange={onChange}
    />
  );
}

interface TextProps {
  label: string;
  hint?: string;
  value: string;
  problem?: string;
  minLength?: number | undefined;
  maxLength?: number | undefined;
  onChange: (value: string) => void;
}

export function TextInput({ label, hint = "", problem = "", onChange, ...input }: TextProps) {
  return (
    <label class="field">
      <span>{label || "value"}</span>
      <input
        {...input}
        type="text"
        autocomplete="off"
        spellcheck={false}
        // A browser checks the length only of what was typed.
        required={(input.minLength ?? 0) > 0}
        ref={(element) => element?.setCustomValidity(problem)}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
      {hint !== "" && <small>{hint}</small>}
    </label>
  );
}

export function NumberField(props: Props & { isInteger: boolean }) {
  const { root, schema, onChange, label, isInteger } = props;
  const known = resolve(root, schema);
  // The text stays as typed, because `1.` may be about to become `1.5`.
  const [text, setText] = useState(props.value === null ? "" : writeDecimal(write(props.value)));
  const parsed = readNumber(text, known, isInteger);
  const type = (next: string) => {
    setText(next);
    const value = readNumber(next, known, isInteger);
    onChange(value instanceof Error ? null : value);
  };
  return (
    <label class="field">
      <span>{label || "value"}</span>
      <input
        type="text"
        inputMode={isInteger ? "numeric" : "decimal"}
        autocomplete="off"
        value={text}
        ref={(element) => element?.setCustomValidity(parsed instanceof Error ? parsed.message : "")}
        onInput={(event) => type(event.currentTarget.value)}
      />
      {hintOf(root, schema) !== "" && <small>{hintOf(root, schema)}</small>}
    </label>
  );
}

/** For what has no schema, or one that no field fits. Its title may say what it is. */
export function Anything({ root, schema, value, onChange, label }: Props) {
  const [text, setText] = useState(value === null ? "" : write(value, 2));
  const type = (next: string) => {
    setText(next);
    const written = readOrNot(next);
    if (!(written instanceof Error)) onChange(written);
  };
  const title = titleOf(root, schema, "");
  const name = label || "value";
  return (
    <JsonText
      label={title === "" || title === name ? name : `${name} (${title})`}
      text={text}
      hint={hintOf(root, schema)}
      onChange={type}
    />
  );
}
