import { useRef, useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import {
  type Draft,
  fitted,
  followsSun,
  freeName,
  ruleOf,
  suggestedName,
} from "../../automations/draft.ts";
import { type Say, sayerOf, useOffers } from "../../automations/offers.ts";
import { recordableInputs, recordSwitch } from "../../automations/record.ts";
import { silentChoiceOf, targetsOf } from "../../automations/targets.ts";
import type { Trial } from "../../automations/types.ts";
import { forgetKept, useKept } from "../../kept.ts";
import { useSender } from "../../send.ts";
import { nameNew } from "../../titles/store.ts";
import { TITLE_CHARS_MAX, titleOf } from "../../titles/titles.ts";
import { count, isolated } from "../../words.ts";
import { type Answers, useFirstAnswers } from "../devices/safe-state.tsx";
import { Failure } from "../failure.tsx";
import { Form } from "../form.tsx";
import { Events } from "./parts.tsx";
import { RareParts } from "./rare-parts.tsx";
import { TargetFields, WhenSilent } from "./safety.tsx";
import { Sentence } from "./sentence.tsx";
import { Place } from "./times.tsx";

interface Props {
  first: Draft;
  /** For a new automation: the ids of the others. */
  taken?: string[];
  /** For a stored one: the revision that `first` shows. */
  revision?: string;
  done?: (name: string) => void;
  close?: () => void;
}

export function AutomationForm({ first, taken, revision = "", done, close }: Props) {
  // The form keeps what it was opened with, so it must not adopt a later revision.
  const [seen] = useState(revision);
  const [typed, setTyped] = useKept(`rule ${seen}`, first);
  const [typedTitle, setTypedTitle] = useKept("title", "");
  const [isSaving, setSaving] = useState(false);
  const offers = useOffers();
  const draft = fitted(typed, offers.kindOf(typed.series));
  const rule = ruleOf(draft);
  const targets = targetsOf(rule, offers.switched, recordableInputs(offers, useAccess()));
  const [answers, setAnswers] = useKept<Record<string, Answers>>("answers", {});
  const unanswered = useFirstAnswers();
  const answersOf = (name: string) => answers[name] ?? unanswered;
  const answered = targets.map((it) => ({ ...it, safe: it.safe ?? answersOf(it.name).safe }));
  const silentChoice = silentChoiceOf(rule, answered);
  const title = titleOf(typedTitle);
  const saving = useSender();
  const trying = useSender<"query:automation.try.v1">();
  const [tried, setTried] = useState<Draft | null>(null);
  const rare = useRef<HTMLDetailsElement>(null);
  const change = (fields: Partial<Draft>) => {
    setTyped((last) => ({ ...last, ...fields }));
    saving.forget();
  };
  const part = { draft, change, offers };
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
    if (name === null) return false;
    for (const target of targets.filter(({ isRecorded }) => !isRecorded)) {
      if (!(await recordSwitch(target.name, offers, saving.send))) return false;
    }
    const devices = targets.flatMap((target) => {
      const { safe, keep, household } = answersOf(target.name);
      if (target.safe !== null || safe === null) return [];
      return [{ name: target.name, safe, keep, household: household || null }];
    });
    const input = { ...rule, name, devices, replace: true, revision: seen };
    if (!(await saving.send("action:automation.set.v1", input))) return false;
    if (title !== "" && title !== name) await nameNew({ kind: "automation", id: name, title });
    forgetKept();
    done?.(name);
    return true;
  };
  const save = () => {
    setSaving(true);
    return store().finally(() => setSaving(false));
  };
  const leave = () => {
    forgetKept();
    close?.();
  };
  const test = (form: HTMLFormElement | null) => {
    if (!form?.reportValidity()) return;
    setTried(typed);
    const name = taken ? freeName(draft, title, taken) : draft.name;
    void trying.send("query:automation.try.v1", {
      rule: { ...rule, name, replace: true },
      days: 7,
    });
  };
  // A browser cannot point at an invalid field inside a closed section.
  const unfold = () => rare.current?.setAttribute("open", "");
  return (
    <Form
      class="card sentence"
      label="The automation"
      submits="Save"
      done="The automation is saved."
      sender={saving}
      save={save}
      close={close && leave}
      isOff={isSaving || isTaken}
    >
      <Sentence {...part} />
      {followsSun(draft) && !offers.hasPlace && <Place {...part} />}
      {targets.map((target) => (
        <TargetFields
          key={target.name}
          target={target}
          answers={answersOf(target.name)}
          set={(some) =>
            setAnswers({ ...answers, [target.name]: { ...answersOf(target.name), ...some } })
          }
          offers={offers}
        />
      ))}
      {/* A stored rule can always be saved as it is. */}
      {silentChoice === "needed" && <WhenSilent {...part} required={taken !== undefined} />}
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
        <RareParts {...part} />
        {silentChoice === "optional" && <WhenSilent {...part} required={false} />}
      </details>
      {draft.subject !== "need" && (
        <div class="buttons">
          <button
            type="button"
            disabled={trying.sending.state === "waiting"}
            onClick={(event) => test(event.currentTarget.form)}
          >
            Test on the past week
          </button>
        </div>
      )}
      <div aria-live="polite">
        {tried === typed && <Failure sending={trying.sending} />}
        {tried === typed && trying.sending.state === "done" && (
          <TrialResult trial={trying.sending.answer} say={sayerOf(rule, offers)} />
        )}
      </div>
      {isTaken && (
        <p class="problem" role="alert">
          Another automation has this name.
        </p>
      )}
    </Form>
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
