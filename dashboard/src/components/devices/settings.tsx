import { useState } from "preact/hooks";
import type { Device } from "../../devices.ts";
import { useSender } from "../../send.ts";
import { Duration } from "../automations/fields.tsx";
import { Form } from "../form.tsx";
import { HOLDS_SECONDS } from "./by-hand.tsx";
import { type Answers, DeviceQuestions, useFirstAnswers } from "./safe-state.tsx";

/** The safe state of a device, who may switch it, and how long a change by hand stands. */
export function DeviceSettings({ device, title }: { device: Device; title: string }) {
  const { name, command, by_hand_seconds: storedSeconds } = device;
  const sender = useSender();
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
  const save = async () => {
    if (safe === null) return false;
    const household = chosen.household ?? (offered || null);
    const input = { name, safe, keep, household, by_hand_seconds: seconds };
    if (!(await sender.send("action:switch.configure.v1", input))) return false;
    setChosen({});
    setSeconds(null);
    return true;
  };
  return (
    <Form
      class="card sentence"
      label="Its settings"
      submits="Save"
      done="Saved."
      sender={sender}
      save={save}
    >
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
    </Form>
  );
}
