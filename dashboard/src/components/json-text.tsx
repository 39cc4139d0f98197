import { isObject, readOrNot } from "../json.ts";

interface Props {
  label: string;
  text: string;
  onChange: (text: string) => void;
  rows?: number;
  hint?: string;
  placeholder?: string;
  /** Whether a person may write nothing. */
  mayBeEmpty?: boolean;
  objectOnly?: boolean;
}

/** A field for JSON. It says where the text breaks. */
export function JsonText({
  label,
  text,
  onChange,
  hint = "",
  mayBeEmpty,
  objectOnly,
  ...area
}: Props) {
  const isEmpty = text.trim() === "";
  const written = isEmpty && mayBeEmpty ? {} : readOrNot(text);
  const isWrong = objectOnly && !(written instanceof Error) && !isObject(written);
  const wrong = isWrong ? 'Enter an object, such as {"name": 1}.' : "";
  const problem = written instanceof Error ? written.message : wrong;
  return (
    <label class="field">
      <span>{label}, as JSON</span>
      <textarea
        rows={3}
        {...area}
        spellcheck={false}
        value={text}
        ref={(element) => element?.setCustomValidity(problem)}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
      {hint !== "" && <small>{hint}</small>}
      {/* Nobody has made a mistake yet in a field that is empty. */}
      {problem !== "" && !isEmpty && <small class="problem">{problem}</small>}
    </label>
  );
}
