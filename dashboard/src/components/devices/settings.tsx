import { useState } from "preact/hooks";
import type { Device } from "../../devices.ts";
import { useSender } from "../../send.ts";
import { Duration } from "../automations/fields.tsx";
import { Failure } from "../failure.tsx";
import { HOLDS_SECONDS } from "./by-hand.tsx";
import { type Answers, DeviceQuestions, useFirstAnswers } from "./safe-state.tsx";

/** The safe state of a device, who may switch it, and how long a change by hand stands. */
export function DeviceSettings({ device, title }: { device: Device; title: string }) {
  const { name, command, by_hand_seconds: storedSeconds } = device;
  const { sending, send } = useSender();
  // A field follows the node until it is edited, so saving does not undo another person's change.
  const [chosen, setChosen] = useState<Partial<Answers>>({});
  const [seconds, setSeconds] = useState<number | null>(null);
  const first = useFirstAnswers();
  const isNamed = device.safe !== null;
  const offered = !isNamed && first.household;
  const answers = {
    ...first,
    safe: device.safe,
    household: device.household || offered,
    ...chosen,
  };
  const { safe, keep } = answers;
  const isEdited = Object.keys(chosen).length > 0 || seconds !== null;
  const save = async (event: SubmitEvent) => {
    event.preventDefault();
    if (safe === null) return;
    const household = chosen.household ?? (offered || null);
    const input = { name, safe, keep, household, by_hand_seconds: seconds };
    if (!(await send("action:switch.configure.v1", input))) return;
    setChosen({});
    setSeconds(null);
  };
  return (
    <form class="card sentence" onSubmit={save}>
      <DeviceQuestions
        title={title}
        command={command}
        answers={answers}
        isNew={safe !== device.safe}
        set={(some) => setChosen({ ...chosen, ...some })}
      />
      <p class="clause">
        A change by hand stands for
        <Duration
          label="A change by hand stands for"
          among={HOLDS_SECONDS}
          unset={storedSeconds === null ? "the default time" : null}
          seconds={seconds ?? storedSeconds}
          set={setSeconds}
        />
      </p>
      <div class="buttons">
        <button type="submit" disabled={sending.state === "waiting"}>
          Save
        </button>
      </div>
      <div aria-live="polite">
        {sending.state === "done" && !isEdited && <small>Saved.</small>}
        <Failure sending={sending} />
      </div>
    </form>
  );
}
