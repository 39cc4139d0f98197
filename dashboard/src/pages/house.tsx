import { useEffect, useId, useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { Away, isDenied } from "../api.ts";
import { buildOf } from "../build.ts";
import { useCell } from "../cell.ts";
import { BackupLine } from "../components/care/backup.tsx";
import { ChosenSensors } from "../components/chosen-sensors.tsx";
import { Command } from "../components/command.tsx";
import { MemberNumbers, Numbers } from "../components/numbers.tsx";
import { Problem } from "../components/problem.tsx";
import { Samples } from "../components/samples.tsx";
import { Ago, Time } from "../components/time.tsx";
import { Title } from "../components/title.tsx";
import { Without } from "../components/without.tsx";
import { house, link } from "../live.ts";
import { followLog, isChange, log, readAll, readBack } from "../log.ts";
import { to } from "../route.ts";
import type { House, Machine, Need } from "../types.ts";
import { onThisClock, plain } from "../words.ts";
import { Rows } from "./log-rows.tsx";

const CHANGES_SHOWN = 6;
/** A node that cannot leave readings out has many of them. The first page does not read all. */
const ENTRIES_READ_MAX = 500;

export function HousePage() {
  const readsLog = useAccess().may("log_read");
  const now = useCell(house);
  const isAway = useCell(link).state === "away";
  if (now === null) return isAway ? <Unheard /> : <Title tab="House">Asking the node…</Title>;
  const { name, needs, machines } = now;
  const isMember = now.reads === undefined;
  const tab = needs.length > 0 ? `(${needs.length}) ${plain(name)}` : plain(name);
  return (
    <>
      {isAway ? <Unheard /> : <Title tab={tab}>{now.sentence}</Title>}
      <Lead now={now} />
      {needs.length > 0 && (
        <ul class="needs" aria-label="What needs you">
          {needs.map((need) => (
            <NeedItem key={need.id} need={need} />
          ))}
        </ul>
      )}
      <div class="house">
        <ChosenSensors />
        <div>{isMember ? <MemberNumbers now={now} /> : <Numbers now={now} />}</div>
        <div>
          <h2>Machines</h2>
          <Machines machines={machines} />
          <Without machines={machines} />
          {isMember && <BackupLine />}
          {isMember && <PeopleLine />}
        </div>
      </div>
      {isMember && <Samples />}
      {readsLog && <Lately />}
    </>
  );
}

function PeopleLine() {
  if (!useAccess().mayAdmit) return null;
  return (
    <p class="more">
      <a href={to.people}>Add a person or a machine</a>
    </p>
  );
}

/** What a person must not overlook: nobody knows how the house is now. */
function Unheard() {
  const connection = useCell(link);
  const isSilent = connection.state === "away" && connection.error instanceof Away;
  if (!isSilent) return <Title tab="House">House</Title>;
  return <Title tab="No answer">The node does not answer.</Title>;
}

/** How the house is; while the node is away, how it was. */
function Lead({ now }: { now: House }) {
  const connection = useCell(link);
  if (connection.state !== "away") return <p class="lead">{plain(now.rest)}</p>;
  return (
    <p class="lead">
      Last known state
      {connection.since !== null && (
        <>
          , from <Time ms={connection.since} />
        </>
      )}
      : {now.sentence} {plain(now.rest)}
    </p>
  );
}

function NeedItem({ need }: { need: Need }) {
  const [isOpen, setOpen] = useState(false);
  const id = useId();
  const page = pageOf(need);
  return (
    <li>
      <b>{plain(need.title)}</b>
      <span>{plain(onThisClock(need.reason, need.since_us))}</span>
      {page ? (
        <a class="button" href={page}>
          Have a look
        </a>
      ) : (
        <button
          type="button"
          aria-expanded={isOpen}
          aria-controls={id}
          onClick={() => setOpen(!isOpen)}
        >
          What to do
        </button>
      )}
      <div id={id} class="remedy" hidden={!isOpen}>
        {need.remedy && <p>{plain(need.remedy)}</p>}
        {need.command && <Command>{plain(need.command)}</Command>}
      </div>
    </li>
  );
}

/** The page that shows the matter and has the remedy, where there is one. */
function pageOf(need: Need): string | null {
  const extension = /^extension-(.+)/.exec(need.id)?.[1];
  if (extension !== undefined) return to.extension(extension);
  if (need.id.startsWith("alarm-")) return to.alarm(need.id.slice("alarm-".length));
  if (need.id.startsWith("automation-")) return to.automation(need.id.slice("automation-".length));
  if (need.id.startsWith("alarms-")) return to.alarms;
  if (need.id.startsWith("jobs-")) return to.jobs;
  return need.id === "dead-letters" ? to.programs : null;
}

function Machines({ machines }: { machines: Machine[] }) {
  return (
    <table>
      <thead>
        <tr>
          <th scope="col">Machine</th>
          <th scope="col">Part</th>
          <th scope="col" class="wide">
            Version
          </th>
          <th scope="col">Heard</th>
        </tr>
      </thead>
      <tbody>
        {machines.map((machine) => (
          <tr key={machine.id}>
            <th scope="row" class={`dot ${machine.state}`}>
              {plain(machine.name)}
              {machine.here && <small>this one</small>}
              {buildOf(machine.version).isUnoptimised && <small>unoptimised</small>}
            </th>
            <td class="part">{plain(machine.says)}</td>
            <td class="wide soft">{plain(buildOf(machine.version).name)}</td>
            <td>
              <Heard machine={machine} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** The age of a value shows only when the value is old. */
function Heard({ machine }: { machine: Machine }) {
  const connection = useCell(link);
  if (machine.state === "away") {
    return machine.heard_us === undefined ? <>never</> : <Ago ms={machine.heard_us / 1_000} />;
  }
  const isOld = connection.state === "away" && connection.since !== null;
  return isOld ? <Ago ms={connection.since ?? 0} /> : <>now</>;
}

function Lately() {
  const { rows, isAtEnd, error } = useCell(log);
  useEffect(() => {
    readAll(false);
    const stop = followLog();
    void readBack(
      (read) => read.length >= ENTRIES_READ_MAX || read.filter(isChange).length >= CHANGES_SHOWN,
    );
    return stop;
  }, []);
  if (isDenied(error) && rows.length === 0) {
    return (
      <>
        <h2>Lately</h2>
        <Problem error={error} />
      </>
    );
  }
  const changes = rows.filter(isChange).slice(0, CHANGES_SHOWN);
  if (!isAtEnd || changes.length === 0) return null;
  return (
    <>
      <h2>Lately</h2>
      <Rows rows={changes} />
      <p>
        <a href={to.log}>All of the log</a>
      </p>
    </>
  );
}
