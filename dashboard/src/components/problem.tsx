import { Away, isDenied, needsUpgrade, type Refusal } from "../api.ts";
import { plain } from "../words.ts";
import { Command } from "./command.tsx";
import { Reason } from "./reason.tsx";

/** Why something did not work. While the node is offline, the page says so at its top, once. */
export function Problem({ error }: { error: Error | null }) {
  if (error === null || error instanceof Away) return null;
  if (isDenied(error)) return <Denied error={error} />;
  if (needsUpgrade(error)) return <p class="soft">This machine needs an upgrade to show this.</p>;
  return <Reason message={error.message} />;
}

/** What a grant allows, as a person would say it. */
const GRANTS: Record<string, string> = {
  "actor/history": "see the history of this actor",
  "actor/letters": "see messages that were not delivered",
  "actor/list": "see the actors",
  "actor/request": "send messages to this actor",
  "actor/retry": "send a message again",
  "actor/spawn": "create an actor with this name",
  "actor/state": "see the state of this actor",
  "app/visit": "open this app",
  "node/board_fault": "make a device fail",
  "sys/alarm": "set, test or remove this alarm",
  "sys/automation": "set, pause or remove this automation",
  "sys/delete": "remove this",
  "sys/gc": "free unused space",
  "sys/get": "read this",
  "sys/get_raw": "read the original",
  "sys/jobs.cancel": "cancel jobs",
  "sys/jobs.manage": "change the jobs of other authors",
  "sys/jobs.read": "see the jobs",
  "sys/jobs.retry": "retry jobs",
  "sys/list": "see this list",
  "sys/log_read": "read the log",
  "sys/put": "change this",
  "sys/programs": "see the programs and extensions",
  "sys/status": "see the status of the house",
  "sys/verify": "verify the copies",
};

/** Explains a missing grant. Nothing is broken, so nothing is red. */
export function Denied({ error }: { error: Refusal }) {
  if (error.grant === null) {
    return <p class="soft">{plain(error.message.replace(/key [0-9a-f]{64}/g, "this token"))}</p>;
  }
  const { name, command } = error.grant;
  return (
    <div class="denied">
      <p>You may not {GRANTS[name] ?? "do this"}.</p>
      {command !== null && (
        <details>
          <summary>How to allow it</summary>
          <p>An owner can allow it with this command.</p>
          <Command>{plain(command)}</Command>
        </details>
      )}
    </div>
  );
}
