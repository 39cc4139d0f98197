import { useRef, useState } from "preact/hooks";
import { type Draft, fitted, freeName, ruleOf, suggestedName } from "../../automations/draft.ts";
import { type Say, sayerOf, useOffers } from "../../automations/offers.ts";
import { recordSwitches } from "../../automations/record.ts";
import type { Trial } from "../../automations/types.ts";
import { useSender } from "../../send.ts";
import { nameNew } from "../../titles/store.ts";
import { TITLE_CHARS_MAX, titleOf } from "../../titles/titles.ts";
import { count, isolated } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { Events } from "./parts.tsx";
import { RareParts, Sentence } from "./sentence.tsx";
import { switchesOn } from "./step.tsx";

interface Props {
  first: Draft;
  /** For a new automation: the ids of the others. */
  taken?: string[];
  done: (name: string) => void;
}

export function AutomationForm({ first, taken, done }: Props) {
  const [typed, setTyped] = useState(first);
  const [typedTitle, setTypedTitle] = useState("");
  const [isSaving, setSaving] = useState(false);
  const offers = useOffers();
  // The node's default is the second action, with which a drowned leak sensor would turn the water on.
  const silent = typed.silent || (switchesOn(typed.off, offers.switches) ? "keep" : "");
  const draft = fitted({ ...typed, silent }, offers.kindOf(typed.series));
  const title = titleOf(typedTitle);
  const saving = useSender();
  const trying = useSender<"query:automation.try.v1">();
  const [tried, setTried] = useState<Draft | null>(null);
  const rare = useRef<HTMLDetailsElement>(null);
  const change = (fields: Partial<Draft>) => {
    setTyped((last) => ({ ...last, ...fields }));
    saving.forget();
  };
  const isNamesake = (name: string) => offers.titles.automation(name) === isolated(title);
  const isTaken = !isSaving && (taken?.some(isNamesake) ?? false);
  // `taken` may be old or not yet known, and a wrong guess would replace another automation.
  const newName = async () => {
    const listed = await saving.send("query:automation.list.v1", {});
    const names = listed?.automations.map(({ rule }) => rule.name);
    return names ? freeName(draft, title, names) : null;
  };
  const store = async () => {
    const name = taken ? await newName() : draft.name;
    if (name === null) return;
    const rule = ruleOf({ ...draft, name });
    if (!(await saving.send("action:automation.set.v1", rule))) return;
    if (title !== "" && title !== name) await nameNew({ kind: "automation", id: name, title });
    await recordSwitches(rule, offers);
    done(name);
  };
  const save = async (event: SubmitEvent) => {
    event.preventDefault();
    setSaving(true);
    await store();
    setSaving(false);
  };
  const test = (form: HTMLFormElement | null) => {
    if (!form?.reportValidity()) return;
    setTried(typed);
    const name = taken ? freeName(draft, title, taken) : draft.name;
    void trying.send("query:automation.try.v1", { rule: ruleOf({ ...draft, name }), days: 7 });
  };
  // A browser cannot point at an invalid field inside a closed section.
  const unfold = () => rare.current?.setAttribute("open", "");
  return (
    <form class="card sentence" onSubmit={save}>
      <Sentence draft={draft} change={change} offers={offers} />
      {taken && (
        <p class="clause">
          Call it
          <input
            class="grows"
            aria-label="Name"
            dir="auto"
            maxLength={TITLE_CHARS_MAX}
            placeholder={suggestedName(draft)}
            autocomplete="off"
            value={typedTitle}
            onInput={(event) => setTypedTitle(event.currentTarget.value)}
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
        {tried === typed && <Failure sending={trying.sending} />}
        {tried === typed && trying.sending.state === "done" && (
          <TrialResult trial={trying.sending.answer} say={sayerOf(ruleOf(draft), offers)} />
        )}
      </div>
    </form>
  );
}

function TrialResult({ trial: { events, truncated }, say }: { trial: Trial; say: Say }) {
  const times = events.filter(({ kind }) => kind === "on").length;
  const often = `${truncated ? "at least " : ""}${count(times, "time")}`;
  return (
    <section aria-label="The past week">
      <p>
        <b>{times === 0 ? "It would not have come on." : `It would have come on ${often}.`}</b> This
        test did not switch anything.
      </p>
      <Events events={events} say={say} />
    </section>
  );
}
