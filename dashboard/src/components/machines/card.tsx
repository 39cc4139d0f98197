import { Crown, Server, ServerOff } from "lucide-preact";
import type { ComponentChildren } from "preact";
import { buildOf } from "../../build.ts";
import { copyOf } from "../../capsules/store.ts";
import type { Report } from "../../capsules/types.ts";
import { useCell } from "../../cell.ts";
import { link } from "../../live.ts";
import type { Machine } from "../../types.ts";
import { capital, plain, size } from "../../words.ts";
import { Ago } from "../time.tsx";
import { Without } from "./without.tsx";

interface Props {
  machine: Machine;
  /** Null if the machine has not reported on its storage. */
  report: Report | null;
  children?: ComponentChildren;
}

export function MachineCard({ machine, report, children }: Props) {
  const { name, state, says, leads, here, version } = machine;
  const isOld = useCell(link).state === "away";
  const isAway = state === "away";
  const Icon = isAway ? ServerOff : Server;
  const build = buildOf(version ?? "");
  return (
    <li class={isAway ? "machine silent" : "machine"}>
      <div class="machine-head">
        <span class={state === "well" ? "emblem lit" : "emblem"}>
          <Icon aria-hidden="true" size={32} strokeWidth={1.5} />
        </span>
        <h2>{plain(name)}</h2>
        <p class={leads ? "machine-role leader" : "machine-role"}>
          {leads && <Crown aria-hidden="true" size={16} />}
          {capital(plain(says))}
        </p>
        <small class={`dot ${state}`}>
          <LastSeen machine={machine} />
          {here && ", serves this page"}
        </small>
      </div>
      <Disk name={plain(name)} report={isAway ? null : report} />
      <Without machine={machine} isOld={isOld} />
      <small>
        Version {plain(build.name || "unknown")}
        {build.isUnoptimised && ", unoptimised"}
      </small>
      {children}
    </li>
  );
}

function LastSeen({ machine: { state, heard_us } }: { machine: Machine }) {
  const connection = useCell(link);
  const seen = (ms: number | null) =>
    ms === null ? (
      <>Not responding</>
    ) : (
      <>
        Last seen <Ago ms={ms} />
      </>
    );
  if (state === "away") return seen(heard_us == null ? null : heard_us / 1_000);
  return connection.state === "away" ? seen(connection.since) : <>Online</>;
}

/** The whole disk, including what other programs store on it. Some systems report no size. */
function Disk({ name, report }: { name: string; report: Report | null }) {
  if (report?.is_other_disk)
    return <p class="disk attention">The disk with its files is missing.</p>;
  if (report?.free_bytes == null) return <p class="disk soft">Its free space is unknown.</p>;
  const { free_bytes: free, disk_bytes: total } = report;
  const [state, words] = copyOf(report);
  return (
    <div class={state === "unfit" ? "disk attention" : "disk"}>
      <p>
        <b>{size(free)}</b> free{total != null && ` of ${size(total)}`}
      </p>
      {total != null && (
        <progress aria-label={`Used space on ${name}`} max={total} value={total - free} />
      )}
      <small>{capital(words)}</small>
    </div>
  );
}
