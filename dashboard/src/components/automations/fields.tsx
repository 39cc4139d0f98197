// The inputs inside a sentence. The words around each input explain it, so its label is only for screen readers.

import type { ComponentChildren } from "preact";
import type { Draft } from "../../automations/draft.ts";
import type { Offers } from "../../automations/offers.ts";
import { decimalFault } from "../../numbers.ts";
import { plain, spanWords } from "../../words.ts";

export type Option = [value: string, words: string];

/** What each part of the form gets. */
export interface Part {
  draft: Draft;
  change: (fields: Partial<Draft>) => void;
  offers: Offers;
}

export interface Blank {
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

export function spanOptions(among: number[], chosen: number | null): Option[] {
  const all = [...new Set(chosen === null ? among : [...among, chosen])];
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
        ref={(input) => input?.setCustomValidity(decimalFault(value))}
        onInput={(event) => set(event.currentTarget.value)}
      />
      {plain(unit)}
    </span>
  );
}

export function seriesOptions({ series, titles }: Offers, chosen: string): Option[] {
  const all = chosen === "" || series.includes(chosen) ? series : [chosen, ...series];
  return all.map((each) => [each, titles.series(each)]);
}

interface DurationProps {
  label: string;
  among: number[];
  /** The words for choosing no duration, if that is possible. */
  unset: string | null;
  seconds: number | null;
  set: (seconds: number | null) => void;
}

export function Duration({ label, among, unset, seconds, set }: DurationProps) {
  const spans = spanOptions(among, seconds);
  return (
    <Choice
      label={label}
      value={String(seconds ?? "")}
      options={unset === null ? spans : [["", unset], ...spans]}
      set={(value) => set(value === "" ? null : Number(value))}
    />
  );
}

export function Check(props: { words: string; isOn: boolean; set: (isOn: boolean) => void }) {
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={props.isOn}
        onChange={(event) => props.set(event.currentTarget.checked)}
      />
      {props.words}
    </label>
  );
}

export function Add({ add, children }: { add: () => void; children: ComponentChildren }) {
  return (
    <button type="button" class="quiet add" onClick={add}>
      {children}
    </button>
  );
}

export function Remove({ label, remove }: { label: string; remove: () => void }) {
  return (
    <button type="button" class="quiet remove" aria-label={`Remove: ${label}`} onClick={remove}>
      ×
    </button>
  );
}
