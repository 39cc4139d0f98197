// The inputs inside a sentence. The words around each input explain it, so its label is only for screen readers.

import { readDecimal } from "../../numbers.ts";
import { plain, spanWords } from "../../words.ts";

export type Option = [value: string, words: string];

interface Blank {
  label: string;
  value: string;
  set: (value: string) => void;
  required?: boolean;
}

/** A value that `options` lack stays: the command line may have set it. */
export function Choice({ label, value, set, options, required, wide }: Blank & Chosen) {
  const isOffered = options.some(([each]) => each === value);
  const all: Option[] = isOffered ? options : [[value, plain(value) || "choose…"], ...options];
  return (
    <select
      class={wide ? "grows" : ""}
      aria-label={label}
      required={required ?? false}
      value={value}
      onChange={(event) => set(event.currentTarget.value)}
    >
      {all.map(([each, words]) => (
        <option key={each} value={each}>
          {words}
        </option>
      ))}
    </select>
  );
}

interface Chosen {
  options: Option[];
  wide?: true;
}

export function spanOptions(among: number[], chosen: number): Option[] {
  const all = [...new Set([...among, chosen])];
  return all.sort((one, other) => one - other).map((each) => [String(each), spanWords(each)]);
}

export function Text({
  label,
  value,
  set,
  required,
  placeholder,
}: Blank & { placeholder?: string }) {
  return (
    <input
      class="grows"
      aria-label={label}
      required={required ?? false}
      placeholder={placeholder ?? ""}
      autocomplete="off"
      autocapitalize="off"
      value={value}
      onInput={(event) => set(event.currentTarget.value)}
    />
  );
}

export function Amount(props: Blank & { unit: string; placeholder?: string }) {
  const { label, value, set, required, unit, placeholder } = props;
  const read = readDecimal(value);
  const fault = value.trim() !== "" && read instanceof Error ? read.message : "";
  return (
    <span class="together">
      <input
        class="numeral"
        aria-label={label}
        required={required ?? false}
        placeholder={placeholder ?? ""}
        // The number pad of some phones has no minus sign.
        inputMode={unit === "%" ? "decimal" : "text"}
        autocomplete="off"
        value={value}
        ref={(input) => input?.setCustomValidity(fault)}
        onInput={(event) => set(event.currentTarget.value)}
      />
      {plain(unit)}
    </span>
  );
}

export function Clock({ label, value, set, required }: Blank) {
  return (
    <input
      type="time"
      aria-label={label}
      required={required ?? false}
      value={value}
      onInput={(event) => set(event.currentTarget.value)}
    />
  );
}
