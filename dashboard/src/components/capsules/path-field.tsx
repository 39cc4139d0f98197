import { useEffect, useRef } from "preact/hooks";

/** A field for a name or a path. A button has just opened it, so it takes the focus. */
export function PathField(props: {
  label: string;
  value: string;
  onInput: (text: string) => void;
}) {
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => field.current?.focus(), []);
  return (
    <label class="field">
      <span>{props.label}</span>
      <input
        ref={field}
        type="text"
        required
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={props.value}
        onInput={(event) => props.onInput(event.currentTarget.value)}
      />
    </label>
  );
}
