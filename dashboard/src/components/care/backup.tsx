import { useAnswer } from "../../answer.ts";
import type { Backups } from "../../care.ts";
import { to } from "../../route.ts";
import { count, number, plain, size } from "../../words.ts";
import { Command } from "../command.tsx";
import { Problem } from "../problem.tsx";
import { Ago } from "../time.tsx";

const STATUS = "query:backup.status.v1";
const UNITS: [name: string, seconds: number][] = [
  ["day", 86_400],
  ["hour", 3_600],
  ["minute", 60],
];

/** The last good backup on the first page. */
export function BackupLine() {
  const { value } = useAnswer<Backups>(STATUS);
  if (value === null) return null;
  return (
    <p class="more">
      <a href={to.care}>Backup</a>: <Age last={value.last} />
    </p>
  );
}

export function Backup() {
  const { value, error } = useAnswer<Backups>(STATUS);
  return (
    <section aria-labelledby="backup">
      <h2 id="backup">Backup</h2>
      <Problem error={error} />
      {value && (
        <div class="card">
          <p>
            <b>
              <Age last={value.last} />
            </b>
          </p>
          {value.last ? <Facts {...value.last} /> : <First />}
          <Schedule schedule={value.schedule} />
        </div>
      )}
    </section>
  );
}

function Age({ last }: { last: Backups["last"] }) {
  if (last === undefined) return <>No backup was made yet.</>;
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
        It lies at {plain(last.to)}, and holds {size(last.bytes)} up to entry {number(last.index)}
        {last.capsules ? "" : ", without the bytes of capsules"}.
      </p>
      {!last.is_encrypted && (
        <>
          <p class="attention">It is not encrypted. A recovery key encrypts the next backups.</p>
          <Command>althing key recovery</Command>
        </>
      )}
    </>
  );
}

function First() {
  return (
    <>
      <p>The first command prints words to write down. Only these words open a backup.</p>
      <Command>althing key recovery</Command>
      <Command>althing backup FOLDER/</Command>
    </>
  );
}

function Schedule({ schedule }: { schedule: Backups["schedule"] }) {
  if (schedule === undefined) {
    return <p class="soft">No schedule is set. Its place is [backup] in a node's settings.</p>;
  }
  return (
    <>
      <p>
        The schedule writes to {plain(schedule.to)}, with {interval(schedule.interval_seconds)}{" "}
        between two backups.
      </p>
      {schedule.trouble && <p class="problem">Its last try failed: {plain(schedule.trouble)}</p>}
    </>
  );
}

function interval(seconds: number): string {
  const [name, unit] = UNITS.find(([, unit]) => seconds % unit === 0) ?? ["second", 1];
  return count(seconds / unit, name);
}
