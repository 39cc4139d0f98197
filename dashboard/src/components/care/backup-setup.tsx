import { useState } from "preact/hooks";
import type { Backups } from "../../care.ts";
import { useCell } from "../../cell.ts";
import { house } from "../../live.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { announce } from "../announcement.tsx";
import { AskFirst } from "../ask-first.tsx";
import { Failure } from "../failure.tsx";
import { Form } from "../form.tsx";

interface Props {
  stored: NonNullable<Backups["settings"]> | null;
  close: () => void;
}

/** Sets machine, place and hour of the house's schedule. */
export function BackupSetup({ stored: newest, close }: Props) {
  // The form keeps what its author saw, so that the node notices another person's change.
  const [stored] = useState(newest);
  const now = useCell(house);
  const machines = now?.machines ?? [];
  const [place, setPlace] = useState(stored?.to ?? "");
  const [hour, setHour] = useState(stored?.at ?? "03:00");
  const [member, setMember] = useState(
    machines.find(({ id }) => id === stored?.member)?.id ?? now?.member ?? 0,
  );
  const sender = useSender();
  // A stored hour keeps its zone until the person types another hour.
  const zone = hour === stored?.at ? stored.zone : Intl.DateTimeFormat().resolvedOptions().timeZone;
  const save = () =>
    sender.send("action:backup.schedule.v1", {
      to: place.trim(),
      member,
      at: hour,
      zone,
      revision: stored?.revision ?? "",
    });
  return (
    <>
      <Form
        class=""
        label="Schedule"
        submits={stored ? "Save" : "Start the schedule"}
        done="The schedule is saved."
        sender={sender}
        save={save}
        close={close}
      >
        {machines.length > 1 && (
          <label class="field">
            <span>Machine</span>
            <select
              value={member}
              onChange={(event) => setMember(Number(event.currentTarget.value))}
            >
              {machines.map(({ id, name }) => (
                <option key={id} value={id}>
                  {plain(name)}
                </option>
              ))}
            </select>
          </label>
        )}
        <label class="field">
          <span>Folder on {machines.length > 1 ? "that" : "this"} machine</span>
          <input
            required
            pattern=".*\S.*"
            value={place}
            placeholder="/mnt/disk/backups/althing"
            autocapitalize="off"
            spellcheck={false}
            onInput={(event) => setPlace(event.currentTarget.value)}
          />
          <small>
            Choose another disk. The node creates the folder, but not its parent folders.
          </small>
        </label>
        <label class="field">
          <span>Time of day ({plain(zone || "on the machine’s clock")})</span>
          <input type="time" value={hour} onInput={(event) => setHour(event.currentTarget.value)} />
        </label>
      </Form>
      {stored && <Stop close={close} />}
    </>
  );
}

function Stop({ close }: Pick<Props, "close">) {
  const { sending, isBusy, send } = useSender();
  const stop = async () => {
    if (!(await send("action:backup.unschedule.v1", {}))) return;
    announce("The schedule is stopped.");
    close();
  };
  return (
    <>
      <AskFirst words={["Stop the schedule…", "Stop it"]} isOff={isBusy} confirm={stop}>
        No more backups are made. Those that exist stay.
      </AskFirst>
      <div class="said" aria-live="polite">
        <Failure sending={sending} />
      </div>
    </>
  );
}
