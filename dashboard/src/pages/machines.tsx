import { Archive, HardDrive } from "lucide-preact";
import { useAccess } from "../access.ts";
import type { Answered } from "../answer.ts";
import { Away } from "../api.ts";
import { useHealth, useStore } from "../capsules/ask.ts";
import { stateOf, summaryOf } from "../capsules/health.ts";
import { useCell } from "../cell.ts";
import { BackupAge } from "../components/care/backup.tsx";
import { Needs } from "../components/home/needs.tsx";
import { Lead } from "../components/home/verdict.tsx";
import { MachineCard } from "../components/machines/card.tsx";
import { Removal } from "../components/machines/removal.tsx";
import { Invitations } from "../components/people/machines.tsx";
import { Title } from "../components/title.tsx";
import { house } from "../live.ts";
import { to } from "../route.ts";
import type { House } from "../types.ts";
import { plain } from "../words.ts";
import "../style/machines.css";
import "../style/people.css";

/** The questions about storage go to all members. */
const POLL_EVERY_MS = 5_000;

/** The ids of problems that concern no machine, disk or backup. A kind that the page does not know is shown. */
const UNRELATED =
  /^(alarms?|automation|credential|dead-letters|device|extension|jobs|mail|mqtt|phone|s3|silent)\b/;

export function MachinesPage() {
  const now = useCell(house);
  return (
    <>
      <Title tab="Machines">Machines</Title>
      {now && (
        <>
          <Lead now={now} />
          <Needs problems={now.needs.filter(({ id }) => !UNRELATED.test(id))} />
          {now.reads == null ? <AtMember now={now} /> : <AtObserver now={now} />}
        </>
      )}
    </>
  );
}

function AtObserver({ now }: { now: House }) {
  return (
    <ul class="machines" aria-label="Machines">
      {now.machines.map((machine) => (
        <MachineCard key={machine.id} machine={machine} report={null} />
      ))}
    </ul>
  );
}

function AtMember({ now }: { now: House }) {
  const access = useAccess();
  const reports = lastKnown(useStore(POLL_EVERY_MS))?.members;
  const mayRemove = now.machines.length > 1 && access.maySomewhere("member_remove");
  return (
    <>
      <ul class="machines" aria-label="Machines">
        {now.machines.map((machine) => (
          <MachineCard
            key={machine.id}
            machine={machine}
            report={reports?.find(({ member }) => member === machine.id)?.answer ?? null}
          >
            {mayRemove && <Removal machine={machine} />}
          </MachineCard>
        ))}
      </ul>
      <Keeping now={now} />
      {access.may("member_invite") && (
        <section class="people">
          <h2>Another machine</h2>
          <Invitations />
        </section>
      )}
    </>
  );
}

function Keeping({ now: { room, last_backup } }: { now: House }) {
  const health = lastKnown(useHealth(POLL_EVERY_MS));
  return (
    <div class="keeping">
      <div class="emblem-row">
        <span class="emblem">
          <HardDrive aria-hidden="true" size={20} />
        </span>
        <a href={to.store}>Storage</a>
        <small>
          {health && health.capsules > 0 && `${summaryOf(health)} ${stateOf(health)[1]} `}
          {room && <span>{plain(room.text)}</span>}
        </small>
      </div>
      <div class="emblem-row">
        <span class="emblem">
          <Archive aria-hidden="true" size={20} />
        </span>
        <a href={to.care}>Backup</a>
        <small>
          <BackupAge last={last_backup ?? null} />
        </small>
      </div>
    </div>
  );
}

/** While the node is offline, its last answer counts. After a refusal, no answer counts. */
function lastKnown<T>({ value, error }: Answered<T>): T | null {
  return error === null || error instanceof Away ? value : null;
}
