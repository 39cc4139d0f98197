import { usePolled } from "../../answer.ts";
import { call } from "../../api.ts";
import type { Finding } from "../../care.ts";
import { useCell } from "../../cell.ts";
import { house } from "../../live.ts";
import { capital, plain } from "../../words.ts";
import { Command } from "../command.tsx";
import { Problem } from "../problem.tsx";

const CHECK = "query:doctor.check.v1";
/** Each check writes to the disk and asks all members. */
const POLL_EVERY_MS = 30_000;

export function Checks() {
  const polling = { everyMs: POLL_EVERY_MS, ages: true };
  const { value, error } = usePolled(CHECK, () => call(CHECK), polling);
  const checks = (value?.checks ?? []).map((one) => ({
    ...one,
    findings: value?.findings.filter(({ check }) => check === one.check) ?? [],
  }));
  checks.sort((one, other) => other.findings.length - one.findings.length);
  return (
    <section aria-labelledby="checks">
      <h2 id="checks">Checks on this machine</h2>
      <Problem error={error} />
      {value === null && error === null && <p class="soft">The node is checking…</p>}
      <ul class="list padded">
        {checks.map((one) => (
          <Check key={one.check} {...one} />
        ))}
      </ul>
    </section>
  );
}

function Check({ check, seen, findings }: { check: string; seen: string; findings: Finding[] }) {
  const last = useCell(house)?.last_backup;
  const risk = last?.is_on_data_disk ? "on the same disk" : null;
  const ofBackup = last == null ? "none yet" : risk;
  const lack = check === "backup" ? ofBackup : null;
  const fault = findings.length > 0 ? "needs attention" : lack;
  return (
    <li>
      <div class="apart wraps">
        <b>{capital(plain(check))}</b>
        <span class={fault === null ? "dot well" : "dot unfit"}>{fault ?? "fine"}</span>
      </div>
      <small>{plain(seen)}</small>
      {findings.map(({ id, finding, remedy, command }) => (
        <div key={id}>
          <p class="attention">{plain(finding)}</p>
          <p>{plain(remedy)}</p>
          {command != null && <Command>{plain(command)}</Command>}
        </div>
      ))}
    </li>
  );
}
