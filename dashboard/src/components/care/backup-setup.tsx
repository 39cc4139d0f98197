import { useEffect, useState } from "preact/hooks";
import { call } from "../../api.ts";
import type { Setting } from "../../care.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { Problem } from "../problem.tsx";

const GET = "query:config.get.v1";
const SET = "action:config.set.v1";

type Stored = [to: Setting, at: Setting, zone: Setting];

/** Sets place and hour of this machine's schedule. */
export function BackupSetup({ done }: { done: () => void }) {
  const [first, setFirst] = useState<Stored | null>(null);
  const [error, setError] = useState<Error | null>(null);
  // Loaded once: the form sends several changes, and must not reset between them.
  useEffect(() => {
    const get = (key: string) => call(GET, { key });
    Promise.all([get("backup.to"), get("backup.at"), get("backup.zone")]).then(setFirst, setError);
  }, []);
  if (first === null) return <Problem error={error} />;
  return <Form stored={first} done={done} />;
}

function Form({ stored: [to, at, storedZone], done }: { stored: Stored; done: () => void }) {
  const [place, setPlace] = useState(to.value);
  const [hour, setHour] = useState(to.value === "" ? at.value || "03:00" : at.value);
  const { sending, send } = useSender();
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  // A stored hour keeps its zone until the person types another hour.
  const shownZone = hour === at.value ? storedZone.value || "on the machine’s clock" : zone;
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    // Without the slash, "Back up now" would take a folder that is not there yet for a file.
    const changes: [string, string | null][] = [["backup.to", place.trim().replace(/\/*$/, "/")]];
    // The place comes last, because it starts the schedule.
    if (hour !== at.value) changes.unshift(["backup.zone", zone], ["backup.at", hour || null]);
    for (const [key, value] of changes) {
      if (!(await send(SET, { key, value }))) return;
    }
    done();
  };
  const end = async () => {
    if (await send(SET, { key: "backup.to", value: null })) done();
  };
  const isWaiting = sending.state === "waiting";
  return (
    <form onSubmit={submit}>
      <label class="field">
        <span>Folder on this machine</span>
        <input
          required
          pattern=".*\S.*"
          value={place}
          placeholder="/mnt/disk/backups/althing"
          autocapitalize="off"
          spellcheck={false}
          onInput={(event) => setPlace(event.currentTarget.value)}
        />
        <small>Choose another disk. The node creates the folder, but not its parent folders.</small>
      </label>
      <label class="field">
        <span>Time of day ({plain(shownZone)})</span>
        <input type="time" value={hour} onInput={(event) => setHour(event.currentTarget.value)} />
      </label>
      {[to, at].map(
        ({ key, overridden_by }) =>
          overridden_by !== null && (
            <p key={key} class="attention">
              This node was started with {plain(overridden_by)} for {key}, which overrides this
              form.
            </p>
          ),
      )}
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      <div class="buttons">
        <button type="submit" disabled={isWaiting}>
          {to.value === "" ? "Start the schedule" : "Save"}
        </button>
        {to.value !== "" && (
          <button type="button" disabled={isWaiting} onClick={end}>
            Stop the schedule
          </button>
        )}
      </div>
    </form>
  );
}
