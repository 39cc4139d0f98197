import { textOf } from "../bytes.ts";
import { type Json, write } from "../json.ts";

/** A value as JSON, however long; it scrolls by itself. */
export function ShowJson(props: { value: Json; label: string }) {
  return (
    // biome-ignore lint/a11y/useSemanticElements: a group that is not part of a form.
    // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls must be reached by keyboard.
    <pre tabIndex={0} role="group" aria-label={props.label}>
      {write(props.value, 2)}
    </pre>
  );
}

/** Bytes: those that are text after all as text, the others in base64. */
export function ShowBytes(props: { base64: string; label: string }) {
  return <ShowJson value={textOf(props.base64) ?? { base64: props.base64 }} label={props.label} />;
}
