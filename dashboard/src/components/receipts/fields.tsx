import { useId, useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import type { JsonObject } from "../../json.ts";
import { writeDecimal } from "../../numbers.ts";
import { readField, useCorrection } from "../../receipts/correction.ts";
import type { Reading, Source } from "../../receipts/reading.ts";
import { FIELDS, type Field, type Receipt, textIn } from "../../receipts/receipt.ts";
import { period } from "../../receipts/words.ts";
import { capital, plain } from "../../words.ts";
import { Form } from "../form.tsx";

const NAME_CHARS_MAX = 120;
const CATEGORIES =
  "groceries restaurant transport health home office electronics clothing lodging services other";

/** The values with their sources. Only edited values become corrections. */
export function Fields({ receipt, sources }: { receipt: Receipt; sources: Reading["sources"] }) {
  const { correct, undo, isBusy, sending } = useCorrection(receipt);
  const mayCorrect = useAccess().may("put", receipt.path);
  const [edits, setEdits] = useState(new Map<Field, string>());
  const [fault, setFault] = useState<{ field: Field; words: string } | null>(null);
  const { correction } = receipt;
  const isIgnored = correction.ignore === true;
  const save = async () => {
    const fields: JsonObject = {};
    for (const [field, typed] of edits) {
      const value = readField(field, typed);
      if (value instanceof Error) {
        document.querySelector<HTMLElement>(`.receipts [name=${field}]`)?.focus();
        return setFault({ field, words: value.message });
      }
      fields[field] = value;
    }
    const isSaved = await correct(fields);
    if (isSaved) setEdits(new Map());
    return isSaved;
  };
  const edit = (field: Field, text: string) => {
    setEdits(new Map(edits).set(field, text));
    setFault(null);
  };
  const stored = (field: Field) => {
    const text = (receipt.isPending && textIn(correction[field])) || receipt[field];
    return field === "total" || field === "tax" ? writeDecimal(text) : text;
  };
  const inputs = FIELDS.map((field) => (
    <Input
      key={field}
      field={field}
      value={edits.get(field) ?? stored(field)}
      hint={hintFor(edits.get(field), field in correction, sources[field])}
      fault={fault?.field === field ? fault.words : null}
      isReadOnly={isBusy || !mayCorrect}
      edit={edit}
    />
  ));
  if (!mayCorrect) {
    return (
      <section class="card" aria-label="Values">
        {inputs}
        <p class="soft">You may not change this.</p>
      </section>
    );
  }
  return (
    <Form
      label="Values"
      submits="Save"
      done="Saved."
      sender={{ sending, isBusy }}
      save={save}
      isOff={edits.size === 0}
    >
      {inputs}
      <datalist id="categories">
        {CATEGORIES.split(" ").map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <div class="buttons">
        <button
          type="button"
          disabled={isBusy}
          onClick={() => correct({ ignore: isIgnored ? null : true })}
        >
          {isIgnored ? "Count it again" : "Leave it out"}
        </button>
        {Object.keys(correction).some((name) => name !== "content") && (
          <button type="button" class="quiet" disabled={isBusy} onClick={undo}>
            Undo corrections
          </button>
        )}
      </div>
    </Form>
  );
}

function hintFor(typed: string | undefined, isCorrected: boolean, source?: Source | null): string {
  if (typed?.trim() === "") return "Leave this empty to use the value that the extension found.";
  if (isCorrected) return "Set manually.";
  if (!source) return "";
  return plain(
    source.line === null ? `From ${source.text}` : `Line ${source.line}: ${source.text}`,
  );
}

interface InputProps {
  field: Field;
  value: string;
  hint: string;
  fault: string | null;
  isReadOnly: boolean;
  edit: (field: Field, text: string) => void;
}

/** An amount gets the keyboard for text: a phone's decimal keypad may lack the minus of a refund. */
function Input({ field, value, hint, fault, isReadOnly, edit }: InputProps) {
  const id = useId();
  const common = {
    id,
    name: field,
    maxLength: NAME_CHARS_MAX,
    value,
    readOnly: isReadOnly,
    autocomplete: "off",
    "aria-invalid": fault !== null,
    "aria-describedby": `${id}-hint`,
    onInput: (event: { currentTarget: HTMLInputElement }) => edit(field, event.currentTarget.value),
  };
  return (
    <div class="field">
      <label class="hint" for={id}>
        {capital(field)}
        {/* The field itself may show 03/04, in an order that the browser chooses. */}
        {field === "date" && value !== "" && `: ${period(value)}`}
      </label>
      {field === "date" ? (
        <input {...common} type="date" min="1970-01-01" max="2099-12-31" />
      ) : field === "category" ? (
        <input {...common} type="text" list="categories" autocapitalize="off" />
      ) : (
        <input {...common} />
      )}
      {fault === null ? (
        <small id={`${id}-hint`} class="hint">
          {hint}
        </small>
      ) : (
        <p id={`${id}-hint`} class="problem" role="alert">
          {fault}
        </p>
      )}
    </div>
  );
}
