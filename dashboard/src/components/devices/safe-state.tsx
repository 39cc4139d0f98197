import { useId } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { SAFE_STATES, type SafeState, safeWords } from "../../devices.ts";
import type { Command } from "../../switches.ts";
import { capital } from "../../words.ts";

/** What a person says about a device that the node is to look after. */
export interface Answers {
  /** Null until a person has answered: no wording tells a valve from a freezer. */
  safe: SafeState | null;
  keep: boolean;
  household: boolean;
}

/** The household is offered only to those who may let it in. */
export function useFirstAnswers(): Answers {
  return { safe: null, keep: false, household: useAccess().may("grant") };
}

interface Props {
  title: string;
  command: Command;
  answers: Answers;
  /** Whether saving names another safe state, which may move the device at once. */
  isNew: boolean;
  set: (answers: Partial<Answers>) => void;
}

export function DeviceQuestions({ title, command, answers, isNew, set }: Props) {
  const { safe, keep, household } = answers;
  const outside = safe === "on" ? "off" : "on";
  const mayGrant = useAccess().may("grant");
  return (
    <>
      <SafeStateQuestion
        title={title}
        command={command}
        value={safe}
        set={(safe) => set({ safe })}
      />
      {isNew && safe !== null && safe !== "none" && (
        <label class="check">
          <input
            type="checkbox"
            checked={keep}
            onChange={(event) => set({ keep: event.currentTarget.checked })}
          />
          If it is {outside} now, like an open valve, leave it so until I say otherwise
        </label>
      )}
      {mayGrant && (
        <label class="check">
          <input
            type="checkbox"
            checked={household}
            onChange={(event) => set({ household: event.currentTarget.checked })}
          />
          Everybody who lives here may switch it
        </label>
      )}
    </>
  );
}

function SafeStateQuestion(props: {
  title: string;
  command: Command;
  value: SafeState | null;
  set: (safe: SafeState) => void;
}) {
  const { title, command, value, set } = props;
  const group = useId();
  return (
    <fieldset class="safe-state">
      <legend>In which state can {title} do no harm?</legend>
      <div class="buttons">
        {SAFE_STATES.map((safe) => (
          <label key={safe} class="check">
            <input
              type="radio"
              required
              name={group}
              checked={value === safe}
              onChange={() => set(safe)}
            />
            {capital(safeWords(safe, command))}
          </label>
        ))}
      </div>
      <small>
        Choose off for a heater or a water valve, none for a lamp or a lock. Open and locked count
        as on. The device is in this state unless a running rule or a change by hand holds it in the
        other.
      </small>
    </fieldset>
  );
}
