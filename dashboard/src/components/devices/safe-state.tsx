import { useId } from "preact/hooks";
import { SAFE_STATES, type SafeState, safeWords } from "../../devices.ts";
import type { Command } from "../../switches.ts";
import { capital } from "../../words.ts";

interface Props {
  title: string;
  command: Command;
  /** Null until a person has answered: no wording tells a valve from a freezer. */
  value: SafeState | null;
  set: (safe: SafeState) => void;
}

export function SafeStateQuestion({ title, command, value, set }: Props) {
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
        as on. The device takes this state whenever one rule demands it, or a rule's sensor fails.
      </small>
    </fieldset>
  );
}
