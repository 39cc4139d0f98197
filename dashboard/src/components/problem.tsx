import { Away, isDenied } from "../api.ts";
import { missingGrant } from "../grant.ts";
import { plain } from "../words.ts";
import { Command } from "./command.tsx";

/** Why something did not work. While the node is away, the page says so at its top, once. */
export function Problem({ error }: { error: Error | null }) {
  if (error === null || error instanceof Away) return null;
  if (isDenied(error)) return <Denied error={error} />;
  return (
    <p class="problem" role="alert">
      {plain(error.message)}
    </p>
  );
}

/** What a grant allows, as a person would say it. */
const GRANTS: Record<string, string> = {
  "actor/history": "see the history of this actor",
  "actor/letters": "see messages that were not delivered",
  "actor/list": "see the actors",
  "actor/request": "send messages to this actor",
  "actor/retry": "send a message again",
  "actor/spawn": "make an actor of this name",
  "actor/state": "see the state of this actor",
  "node/board_fault": "let a device fail",
  "sys/alarm": "set, try or remove this alarm",
  "sys/automation": "set, pause or remove this automation",
  "sys/delete": "remove this",
  "sys/gc": "free unused space",
  "sys/get": "read this",
  "sys/get_raw": "read the original, which takes the grant sys/get_raw",
  "sys/jobs.cancel": "cancel jobs",
  "sys/jobs.manage": "change the jobs of other authors",
  "sys/jobs.read": "see the jobs",
  "sys/jobs.retry": "retry jobs",
  "sys/list": "see this list",
  "sys/log_read": "read the log",
  "sys/put": "change this",
  "sys/programs": "see the programs and extensions",
  "sys/status": "see how the house is",
  "sys/verify": "verify the copies",
};

/** What the token may not do: nothing is wrong, so nothing is red. */
export function Denied({ error }: { error: Error }) {
  const missing = missingGrant(error.message);
  if (missing === null) {
    return <p class="soft">{plain(error.message.replace(/key [0-9a-f]{64}/g, "this token"))}</p>;
  }
  const { grant, command } = missing;
  return (
    <div class="denied">
      <p>This token may not {GRANTS[grant] ?? `use ${plain(grant)}`}.</p>
      <details>
        <summary>How to allow it</summary>
        <p>Who may grant runs this command. Then load the page again.</p>
        <Command>{plain(command)}</Command>
      </details>
    </div>
  );
}
