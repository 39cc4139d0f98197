import { useRef, useState } from "preact/hooks";
import { type Draft, nameOf, ruleOf, suggestedName } from "../../automations/draft.ts";
import { useOffers } from "../../automations/offers.ts";
import type { Trial } from "../../automations/types.ts";
import { useSender } from "../../send.ts";
import { count } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { Text } from "./fields.tsx";
import { Events } from "./parts.tsx";
import { RareParts, Sentence } from "./sentence.tsx";

interface Props {
  first: Draft;
  /** For a new automation: the names that are in use. Setting one of them would replace its rule. */
  taken?: string[];
  done: (name: string) => void;
}

export function AutomationForm({ first, taken, done }: Props) {
  const [draft, setDraft] = useState(first);
  const offers = useOffers();
  const saving = useSender();
  const trying = useSender<"query:automation.try.v1">();
  const [tried, setTried] = useState<Draft | null>(null);
  const rare = useRef<HTMLDetailsElement>(null);
  const change = (fields: Partial<Draft>) => {
    setDraft((last) => ({ ...last, ...fields }));
    saving.forget();
  };
  const isSaving = saving.sending.state === "waiting" || saving.sending.state === "done";
  const isTaken = !isSaving && (taken?.includes(nameOf(draft)) ?? false);
  const save = async (event: SubmitEvent) => {
    event.preventDefault();
    const saved = await saving.send("action:automation.set.v1", ruleOf(draft));
    if (saved !== null) done(nameOf(draft));
  };
  const test = (form: HTMLFormElement | null) => {
    if (!form?.reportValidity()) return;
    setTried(draft);
    void trying.send("query:automation.try.v1", { rule: ruleOf(draft), days: 7 });
  };
  // A browser cannot point at an invalid field inside a closed section.
  const unfold = () => rare.current?.setAttribute("open", "");
  return (
    <form class="card sentence" onSubmit={save}>
      <Sentence draft={draft} change={change} offers={offers} />
      {taken && (
        <p class="clause">
          Call it
          <Text
            label="Name"
            placeholder={suggestedName(draft)}
            value={draft.name}
            set={(name) => change({ name })}
          />
        </p>
      )}
      <details ref={rare} onInvalidCapture={unfold}>
        <summary>More conditions</summary>
        <RareParts draft={draft} change={change} offers={offers} />
      </details>
      <div aria-live="polite">
        {isTaken && <p class="problem">Another automation has this name.</p>}
        <Failure sending={saving.sending} />
      </div>
      <div class="buttons">
        <button type="submit" disabled={isSaving || isTaken}>
          Save
        </button>
        {draft.subject !== "need" && (
          <button
            type="button"
            disabled={trying.sending.state === "waiting"}
            onClick={(event) => test(event.currentTarget.form)}
          >
            Test on the past week
          </button>
        )}
      </div>
      <div aria-live="polite">
        {tried === draft && <Failure sending={trying.sending} />}
        {tried === draft && trying.sending.state === "done" && (
          <TrialResult trial={trying.sending.answer} />
        )}
      </div>
    </form>
  );
}

function TrialResult({ trial: { events, truncated } }: { trial: Trial }) {
  const times = events.filter(({ kind }) => kind === "on").length;
  const often = `${truncated ? "at least " : ""}${count(times, "time")}`;
  return (
    <section aria-label="The past week">
      <p>
        <b>{times === 0 ? "It would not have come on." : `It would have come on ${often}.`}</b> This
        test did not switch anything.
      </p>
      <Events events={events} />
    </section>
  );
}
