import { useState } from "preact/hooks";
import { useAnswer } from "../../answer.ts";
import { BACKUP_STATUS, type Backups } from "../../care.ts";
import { useCell } from "../../cell.ts";
import { house } from "../../live.ts";
import { useSender } from "../../send.ts";
import { capital, number, plain, size } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { Failure } from "../failure.tsx";
import { later } from "../lazy.tsx";
import { Problem } from "../problem.tsx";
import { Ago, Time } from "../time.tsx";
import { RecoveryKey } from "./recovery-key.tsx";

const BackupSetup = later("BackupSetup");

export function Backup() {
  const { value, error } = useAnswer(BACKUP_STATUS);
  return (
    <section aria-labelledby="backup">
      <h2 id="backup">Backup</h2>
      <Problem error={error} />
      {value && (
        <div class="card">
          <p>
            <b>
              <BackupAge last={value.last} />
            </b>
          </p>
          {value.last && <Facts {...value.last} />}
          {value.recovery_key == null && <RecoveryKey />}
          <Schedule {...value} />
          <Actions {...value} />
        </div>
      )}
    </section>
  );
}

export function BackupAge({ last }: { last: Backups["last"] }) {
  if (last == null) return <>No backup has been made yet.</>;
  if (last.is_on_data_disk) {
    return (
      <span class="attention">
        The last backup was made <Ago ms={last.time_us / 1_000} />, but on the same disk as the
        data.
      </span>
    );
  }
  return (
    <>
      The last good backup was made <Ago ms={last.time_us / 1_000} />.
    </>
  );
}

function Facts(last: NonNullable<Backups["last"]>) {
  return (
    <>
      <p>
        It is stored at {plain(last.to)} and holds {size(last.bytes)} up to entry{" "}
        {number(last.index)}
        {last.capsules ? "" : ", without the contents of files"}.
      </p>
      {!last.is_encrypted && <p class="attention">It is not encrypted.</p>}
    </>
  );
}

function Actions({ settings }: Backups) {
  const [isOpen, setOpen] = useState(false);
  const { sending, isBusy, send } = useSender<
    "action:backup.take.v1" | "action:backup.request.v1"
  >();
  const isWaiting = sending.state === "waiting";
  const operation = settings?.is_reached_here
    ? "action:backup.take.v1"
    : "action:backup.request.v1";
  const answer = sending.state === "done" ? sending.answer : null;
  return (
    <>
      <div class="buttons">
        {settings && (
          <Allowed to="snapshot">
            <button type="button" disabled={isBusy} onClick={() => send(operation, {})}>
              Back up now
            </button>
          </Allowed>
        )}
        <Allowed
          to="put"
          at="/.althing"
          otherwise="An owner of the house chooses where backups go."
        >
          <button type="button" aria-expanded={isOpen} onClick={() => setOpen(true)}>
            {settings ? "Change…" : "Set up backups…"}
          </button>
        </Allowed>
      </div>
      <div class="said" aria-live="polite">
        {isWaiting && <p class="soft">The backup is under way. Keep this page open.</p>}
        {answer && "warnings" in answer && <Taken warnings={answer.warnings} />}
        {answer && !("warnings" in answer) && (
          <p>The machine with the folder was asked. Its backup will show here.</p>
        )}
        <Failure sending={sending} />
      </div>
      {isOpen && <BackupSetup stored={settings ?? null} close={() => setOpen(false)} />}
    </>
  );
}

function Taken({ warnings }: { warnings: string[] }) {
  return (
    <>
      <p>The backup is complete.</p>
      {warnings.map((warning) => (
        <small key={warning} class="attention">
          {capital(plain(warning))}.
        </small>
      ))}
    </>
  );
}

function Schedule({ settings, schedule }: Backups) {
  const machine = useCell(house)?.machines.find(({ id }) => id === settings?.member);
  if (settings == null) return <p class="soft">No schedule is set.</p>;
  const { to, interval, at, next_us } = settings;
  if (machine === undefined && !to.includes("://")) {
    return (
      <p class="problem">
        The schedule wrote to {plain(to)} on a machine that has left, so no backups are made.
      </p>
    );
  }
  return (
    <>
      <p>
        {plain(machine?.name ?? "Another machine")} writes to {plain(to)} every {plain(interval)}
        {at && `, at ${plain(at)}`}. The next backup is due{" "}
        {next_us == null ? "now" : <Time ms={next_us / 1_000} />}.
      </p>
      {schedule?.trouble && (
        <p class="problem">The last attempt failed: {plain(schedule.trouble)}</p>
      )}
    </>
  );
}
