import { useState } from "preact/hooks";
import { useAnswer } from "../../answer.ts";
import { BACKUP_STATUS, type Backups } from "../../care.ts";
import { useSender } from "../../send.ts";
import { capital, count, number, plain, size } from "../../words.ts";
import { Allowed, OnlyLocal } from "../allowed.tsx";
import { Command } from "../command.tsx";
import { Failure } from "../failure.tsx";
import { lazy } from "../lazy.tsx";
import { Problem } from "../problem.tsx";
import { Ago } from "../time.tsx";

const BackupSetup = lazy(() => import("./backup-setup.tsx").then((it) => it.BackupSetup));

const UNITS: [name: string, seconds: number][] = [
  ["day", 86_400],
  ["hour", 3_600],
  ["minute", 60],
];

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
          {value.recovery_key == null && <NoKey />}
          <Schedule schedule={value.schedule} />
          <Actions hasSchedule={value.schedule != null} />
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

function NoKey() {
  return (
    <>
      <p>
        Without a recovery key, anyone who gets hold of a backup can read everything in it. This
        command prints words for you to write down. Later backups can only be opened with those
        words.
      </p>
      <Command>althing key recovery</Command>
    </>
  );
}

function Actions({ hasSchedule }: { hasSchedule: boolean }) {
  const [isOpen, setOpen] = useState(false);
  const { sending, send } = useSender<"action:backup.take.v1">();
  const isWaiting = sending.state === "waiting";
  return (
    <>
      <div class="buttons">
        {hasSchedule && (
          <Allowed to="snapshot">
            <button
              type="button"
              disabled={isWaiting}
              onClick={() => send("action:backup.take.v1", {})}
            >
              Back up now
            </button>
          </Allowed>
        )}
        <OnlyLocal task="choose where backups go">
          <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            {hasSchedule ? "Change…" : "Set up backups…"}
          </button>
        </OnlyLocal>
      </div>
      <div class="said" aria-live="polite">
        {isWaiting && <p class="soft">The backup is under way. Keep this page open.</p>}
        {sending.state === "done" && <p>The backup is complete.</p>}
        {sending.state === "done" &&
          sending.answer.warnings.map((warning) => (
            <small key={warning} class="attention">
              {capital(plain(warning))}.
            </small>
          ))}
        <Failure sending={sending} />
      </div>
      {isOpen && <BackupSetup done={() => setOpen(false)} />}
    </>
  );
}

function Schedule({ schedule }: { schedule: Backups["schedule"] }) {
  if (schedule == null) {
    return <p class="soft">No schedule is set.</p>;
  }
  return (
    <>
      <p>
        The schedule writes to {plain(schedule.to)}, with {interval(schedule.interval_seconds)}{" "}
        between backups.
      </p>
      {schedule.trouble && (
        <p class="problem">The last attempt failed: {plain(schedule.trouble)}</p>
      )}
    </>
  );
}

function interval(seconds: number): string {
  const [name, unit] = UNITS.find(([, unit]) => seconds % unit === 0) ?? ["second", 1];
  return count(seconds / unit, name);
}
