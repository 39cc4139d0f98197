import { useState } from "preact/hooks";
import type { Device, SafeState } from "../../devices.ts";
import { useSender } from "../../send.ts";
import { Duration } from "../automations/fields.tsx";
import { Failure } from "../failure.tsx";
import { HOLDS_SECONDS } from "./by-hand.tsx";
import { SafeStateQuestion } from "./safe-state.tsx";

/** The safe state of a device, and how long a change by hand stands. */
export function DeviceSettings({ device, title }: { device: Device; title: string }) {
  const { name, command, by_hand_seconds: storedSeconds } = device;
  const { sending, send } = useSender();
  // A field follows the node until it is edited, so saving does not undo another person's change.
  const [chosen, setChosen] = useState<SafeState | null>(null);
  const [seconds, setSeconds] = useState<number | null>(null);
  const safe = chosen ?? device.safe;
  const isEdited = chosen !== null || seconds !== null;
  const save = async (event: SubmitEvent) => {
    event.preventDefault();
    if (safe === null) return;
    if (!(await send("action:switch.configure.v1", { name, safe, by_hand_seconds: seconds })))
      return;
    setChosen(null);
    setSeconds(null);
  };
  return (
    <form class="card sentence" onSubmit={save}>
      <SafeStateQuestion title={title} command={command} value={safe} set={setChosen} />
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
