import { useRef } from "preact/hooks";
import type { JsonObject } from "../../json.ts";
import { useCorrection } from "../../receipts/correction.ts";
import { type Doubt, isField, openDoubts, type Receipt } from "../../receipts/receipt.ts";
import { price, valueWords } from "../../receipts/words.ts";
import { capital, plain } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { Failure } from "../failure.tsx";

type Answer = [label: string, correction: JsonObject];

/** The doubts about one receipt. One tap answers each. */
export function Questions({ receipt, onAnswer }: { receipt: Receipt; onAnswer?: () => void }) {
  const { correct, isBusy, sending } = useCorrection(receipt);
  const box = useRef<HTMLDivElement>(null);
  const answer = (correction: JsonObject) => {
    // The button is about to go, and the keyboard must keep its place.
    box.current?.focus({ preventScroll: true });
    onAnswer?.();
    void correct(correction);
  };
  return (
    <div class="questions" ref={box} tabIndex={-1}>
      {openDoubts(receipt).map((doubt) => (
        <fieldset key={`${doubt.field} ${doubt.reason}`} disabled={isBusy}>
          <legend>
            <b class="attention">{capital(plain(doubt.field))}:</b> {plain(doubt.reason)}
          </legend>
          <Allowed to="put" at={receipt.path}>
            <div class="buttons">
              {answersTo(doubt, receipt).map(([label, correction]) => (
                <button key={label} type="button" onClick={() => answer(correction)}>
                  {label}
                </button>
              ))}
              {isField(doubt.field) && answersTo(doubt, receipt).length === 0 && (
                <small>Open the receipt to enter it.</small>
              )}
            </div>
          </Allowed>
        </fieldset>
      ))}
      <div aria-live="polite">
        {sending.state === "done" && <small>Your answer is saved.</small>}
        <Failure sending={sending} />
      </div>
    </div>
  );
}

function answersTo({ field, candidates }: Doubt, receipt: Receipt): Answer[] {
  const { total, currency, correction, content } = receipt;
  if (isField(field)) {
    const values = [...new Set([...candidates, receipt[field]])].filter((value) => value !== "");
    return values.map((value) => [valueWords(field, value), { [field]: value }]);
  }
  if (field === "duplicate") {
    return [
      ["Same purchase", { duplicate: true }],
      ["Count both", { duplicate: false }],
    ];
  }
  if (field === "correction") {
    return (correction.content ?? content) === content ? [] : [["Keep the correction", {}]];
  }
  const ignore: Answer = ["Not a receipt", { ignore: true }];
  return total === "" ? [ignore] : [[`${price(total, currency)} is right`, { total }], ignore];
}
