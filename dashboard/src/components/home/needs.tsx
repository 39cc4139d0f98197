import { useId, useState } from "preact/hooks";
import { type Access, SETTINGS, useAccess } from "../../access.ts";
import { to } from "../../route.ts";
import type { House, HouseProblem } from "../../types.ts";
import { count, onThisClock, plain } from "../../words.ts";
import { Command } from "../command.tsx";
import { useMayRepair } from "./upkeep.ts";

/** Everybody sees what is wrong. Only those who can fix it are told how. */
export function Needs({ problems }: { problems: HouseProblem[] }) {
  if (problems.length === 0) return null;
  return (
    <ul class="needs" aria-label="Problems">
      {problems.map((problem) => (
        <li key={problem.id}>
          <b>{plain(problem.title)}</b>
          <span>{plain(onThisClock(problem.reason, problem.since_us))}</span>
          <Remedy problem={problem} />
        </li>
      ))}
    </ul>
  );
}

/** The doctor's findings that have broken nothing yet. */
export function Warnings({ now: { warnings = [] } }: { now: House }) {
  const mayRepair = useMayRepair();
  if (warnings.length === 0) return null;
  return (
    <details class="warnings">
      <summary>{count(warnings.length, "warning")}</summary>
      {warnings.map(({ id, finding, remedy, command }) => (
        <div key={id} class="remedy">
          <p>
            <b>{plain(finding)}</b> {mayRepair ? plain(remedy) : "Tell an owner."}
          </p>
          {mayRepair && command && <Command>{plain(command)}</Command>}
        </div>
      ))}
    </details>
  );
}

function Remedy({ problem }: { problem: HouseProblem }) {
  const [isOpen, setOpen] = useState(false);
  const id = useId();
  const mayRepair = useMayRepair();
  const page = pageOf(problem, useAccess());
  if (page !== null) {
    return (
      <a class="button" href={page}>
        Have a look
      </a>
    );
  }
  // Whoever carries a phone can open its backup app.
  const isForAnybody = problem.id.startsWith("phone-silent-");
  if (!mayRepair && !isForAnybody) return <small>Tell an owner.</small>;
  return (
    <>
      <button
        type="button"
        aria-expanded={isOpen}
        aria-controls={id}
        onClick={() => setOpen(!isOpen)}
      >
        What to do
      </button>
      <div id={id} class="remedy" hidden={!isOpen}>
        {problem.remedy && <p>{plain(problem.remedy)}</p>}
        {mayRepair && problem.command && <Command>{plain(problem.command)}</Command>}
      </div>
    </>
  );
}

/** The page that shows the matter and has the remedy, where there is one. */
function pageOf(problem: HouseProblem, access: Access): string | null {
  const extension = /^extension-(.+)/.exec(problem.id)?.[1];
  if (extension !== undefined && access.may("programs")) return to.extension(extension);
  if (problem.id.startsWith("alarm-")) return to.alarm(problem.id.slice("alarm-".length));
  if (problem.id.startsWith("automation-"))
    return to.automation(problem.id.slice("automation-".length));
  // The id of a private or unreadable device has no name in it, and so no slash.
  const device = /^device-(.+)/.exec(problem.id)?.[1];
  if (device !== undefined) return device.includes("/") ? to.device(device) : to.devices;
  if (problem.id.startsWith("alarms-")) return to.alarms;
  // Accounts does not show that an inbox is exposed, so that problem keeps its own remedy.
  if (/^(mail-(?!inbox-)|credential-)/.test(problem.id) && access.may("put", SETTINGS))
    return to.accounts;
  if (problem.id.startsWith("jobs-") && access.maySomewhere("jobs.read")) return to.jobs;
  return problem.id === "dead-letters" && access.may("programs") ? to.programs : null;
}
