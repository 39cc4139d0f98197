import { useEffect, useId, useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { Away, isDenied } from "../api.ts";
import { buildOf } from "../build.ts";
import { useCell } from "../cell.ts";
import { HomeTiles } from "../components/apps/tiles.tsx";
import { ChosenSensors } from "../components/chosen-sensors.tsx";
import { Command } from "../components/command.tsx";
import { ConnectLine } from "../components/connect/line.tsx";
import { Everyday } from "../components/everyday.tsx";
import { MemberNumbers, Numbers } from "../components/numbers.tsx";
import { Problem } from "../components/problem.tsx";
import { Samples } from "../components/samples.tsx";
import { Ago, Time } from "../components/time.tsx";
import { Title } from "../components/title.tsx";
import { Without } from "../components/without.tsx";
import { house, link } from "../live.ts";
import { followLog, log, openChanges, readAll, readBack } from "../log.ts";
import { to } from "../route.ts";
import type { House, HouseProblem, Machine } from "../types.ts";
import { onThisClock, plain } from "../words.ts";
import { Rows } from "./log-rows.tsx";

const CHANGES_SHOWN = 6;
/** A node that cannot filter out readings returns many of them, so the home page sets a limit. */
const ENTRIES_READ_MAX = 500;

export function HousePage() {
  const access = useAccess();
  const now = useCell(house);
  const isAway = useCell(link).state === "away";
  if (now === null) return isAway ? <NoStatus /> : <Title tab="House">Loading…</Title>;
  const { name, needs, machines } = now;
  const isMember = now.reads == null;
  const tab = needs.length > 0 ? `(${needs.length}) ${plain(name)}` : plain(name);
  return (
    <>
      {isAway ? <NoStatus /> : <Title tab={tab}>{now.sentence}</Title>}
      <Lead now={now} />
      {needs.length > 0 && (
        <ul class="needs" aria-label="Problems">
          {needs.map((problem) => (
            <ProblemItem key={problem.id} problem={problem} />
          ))}
        </ul>
      )}
      <Warnings now={now} />
      {isMember && access.mayVisitApps && <HomeTiles />}
      {isMember && <Everyday />}
      <div class="house">
        <ChosenSensors />
        <div>{isMember ? <MemberNumbers now={now} /> : <Numbers now={now} />}</div>
        <div>
          <h2>Machines</h2>
          <Machines machines={machines} />
          <Without machines={machines} />
          {isMember && <PeopleLine />}
        </div>
      </div>
      {isMember && <ConnectLine />}
      {now.room && <p class="more">{plain(now.room.text)}</p>}
      {isMember && <Samples />}
      {access.may("log_read") && <RecentChanges />}
    </>
  );
}

/** The doctor's findings that have broken nothing yet. */
function Warnings({ now: { warnings = [] } }: { now: House }) {
  if (warnings.length === 0) return null;
  return (
    <details class="warnings">
      <summary>{warnings.length === 1 ? "1 warning" : `${warnings.length} warnings`}</summary>
      {warnings.map(({ id, finding, remedy, command }) => (
        <div key={id} class="remedy">
          <p>
            <b>{plain(finding)}</b> {plain(remedy)}
          </p>
          {command && <Command>{plain(command)}</Command>}
        </div>
      ))}
    </details>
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

/** The heading while the current status of the house is unknown. */
function NoStatus() {
  const connection = useCell(link);
  const isSilent = connection.state === "away" && connection.error instanceof Away;
  if (!isSilent) return <Title tab="House">House</Title>;
  return <Title tab="No answer">The node is not responding.</Title>;
}

/** The status of the house, or its last known status while the node is offline. */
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

function ProblemItem({ problem }: { problem: HouseProblem }) {
  const [isOpen, setOpen] = useState(false);
  const id = useId();
  const page = pageOf(problem);
  return (
    <li>
      <b>{plain(problem.title)}</b>
      <span>{plain(onThisClock(problem.reason, problem.since_us))}</span>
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
        {problem.remedy && <p>{plain(problem.remedy)}</p>}
        {problem.command && <Command>{plain(problem.command)}</Command>}
      </div>
    </li>
  );
}

/** The page that shows the matter and has the remedy, where there is one. */
function pageOf(problem: HouseProblem): string | null {
  const extension = /^extension-(.+)/.exec(problem.id)?.[1];
  if (extension !== undefined) return to.extension(extension);
  if (problem.id.startsWith("alarm-")) return to.alarm(problem.id.slice("alarm-".length));
  if (problem.id.startsWith("automation-"))
    return to.automation(problem.id.slice("automation-".length));
  // The id of a private or unreadable device has no name in it, and so no slash.
  const device = /^device-(.+)/.exec(problem.id)?.[1];
  if (device !== undefined) return device.includes("/") ? to.device(device) : to.devices;
  if (problem.id.startsWith("alarms-")) return to.alarms;
  if (problem.id.startsWith("jobs-")) return to.jobs;
  return problem.id === "dead-letters" ? to.programs : null;
}

function Machines({ machines }: { machines: Machine[] }) {
  return (
    <table>
      <thead>
        <tr>
          <th scope="col">Machine</th>
          <th scope="col">Role</th>
          <th scope="col" class="wide">
            Version
          </th>
          <th scope="col">Last seen</th>
        </tr>
      </thead>
      <tbody>
        {machines.map((machine) => (
          <tr key={machine.id}>
            <th scope="row" class={`dot ${machine.state}`}>
              {plain(machine.name)}
              {machine.here && <small>this one</small>}
              {buildOf(machine.version ?? "").isUnoptimised && <small>unoptimised</small>}
            </th>
            <td class="part">{plain(machine.says)}</td>
            <td class="wide soft">{plain(buildOf(machine.version ?? "").name)}</td>
            <td>
              <LastSeen machine={machine} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** The age of a value shows only when the value is old. */
function LastSeen({ machine }: { machine: Machine }) {
  const connection = useCell(link);
  if (machine.state === "away") {
    return machine.heard_us == null ? <>never</> : <Ago ms={machine.heard_us / 1_000} />;
  }
  const isOld = connection.state === "away" && connection.since !== null;
  return isOld ? <Ago ms={connection.since ?? 0} /> : <>now</>;
}

function RecentChanges() {
  const { rows, isAtEnd, error } = useCell(log);
  useEffect(() => {
    readAll(false);
    const stop = followLog();
    void readBack(
      (read) => read.length >= ENTRIES_READ_MAX || openChanges(read).length >= CHANGES_SHOWN,
    );
    return stop;
  }, []);
  if (isDenied(error) && rows.length === 0) {
    return (
      <>
        <h2>Recent changes</h2>
        <Problem error={error} />
      </>
    );
  }
  const changes = openChanges(rows).slice(0, CHANGES_SHOWN);
  if (!isAtEnd || changes.length === 0) return null;
  return (
    <>
      <h2>Recent changes</h2>
      <Rows rows={changes} />
      <p>
        <a href={to.log}>See the full log</a>
      </p>
    </>
  );
}
