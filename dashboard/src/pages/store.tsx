import type { ComponentChildren } from "preact";
import { useAccess } from "../access.ts";
import { useHealth, useStore } from "../capsules/ask.ts";
import { summaryOf } from "../capsules/health.ts";
import { copyOf } from "../capsules/store.ts";
import type { Checked, Collected } from "../capsules/types.ts";
import { Allowed } from "../components/allowed.tsx";
import { Frame, Paths } from "../components/capsules/frame.tsx";
import { HealthCard } from "../components/capsules/health.tsx";
import { Name } from "../components/capsules/member.tsx";
import { Failure } from "../components/failure.tsx";
import { Problem } from "../components/problem.tsx";
import type { Schemas } from "../operations.ts";
import { to } from "../route.ts";
import { Unanswered, useSender } from "../send.ts";
import { count, plain, size } from "../words.ts";

/** As long as the node waits for a member that is off, so questions do not pile up. */
const POLL_EVERY_MS = 3_000;

export function StorePage() {
  const { value, error } = useStore(POLL_EVERY_MS);
  const health = useHealth(POLL_EVERY_MS);
  const access = useAccess();
  const mayCare = access.maySomewhere("verify") || access.maySomewhere("gc");
  return (
    <Frame title="Where files are stored">
      <Problem error={error ?? health.error} />
      {health.value && <p class="lead">{summaryOf(health.value) ?? "There are no files yet."}</p>}
      {health.value && health.value.capsules > 0 && <HealthCard health={health.value} />}
      {value && (
        <>
          <h2>Machines</h2>
          <table>
            <thead>
              <tr>
                <th scope="col">Machine</th>
                <th scope="col">State</th>
                <th scope="col">Free space</th>
              </tr>
            </thead>
            <tbody>
              {value.members.map((one) => (
                <Member key={one.member} {...one} />
              ))}
            </tbody>
          </table>
          <p>
            <a href={to.trash("/")}>The trash</a> and the snapshots of folders hold{" "}
            {size(Math.max(0, ...value.members.map(({ answer }) => answer?.trash_bytes ?? 0)))}.
          </p>
        </>
      )}
      {mayCare && <h2>Care</h2>}
      <Allowed to="verify">
        <Care operation="action:capsule.verify.v1" label="Verify the copies">
          Each machine reads its copies and shards, and rebuilds damaged ones from other machines.
        </Care>
      </Allowed>
      <Allowed to="gc">
        <Care operation="action:capsule.gc.v1" label="Free unused space">
          Each machine deletes the chunks that are no longer used by any file, the trash or a
          snapshot.
        </Care>
      </Allowed>
    </Frame>
  );
}

function Member({ member, answer, error }: Schemas["ReportAnswer"]) {
  const [state, words] = answer ? copyOf(answer) : ["away", "not responding"];
  const free = answer?.free_bytes ?? null;
  return (
    <tr>
      <th scope="row" class={`dot ${state}`}>
        <Name member={member} />
      </th>
      <td title={plain(error ?? "")}>
        {words}
        {answer && <Backlog left={answer.to_fill} all={answer.paths} work="to copy" />}
        {answer && (
          <Backlog left={answer.to_measure} all={answer.paths} work="to measure after transforms" />
        )}
      </td>
      <td>{free === null ? "unknown" : size(free)}</td>
    </tr>
  );
}

function Backlog({ left, all, work }: { left: number; all: number; work: string }) {
  if (left === 0) return null;
  return (
    <label>
      <progress max={Math.max(all, left)} value={Math.max(all - left, 0)} />
      <small>
        {count(left, "file")} {work}
      </small>
    </label>
  );
}

type CareOperation = "action:capsule.verify.v1" | "action:capsule.gc.v1";

interface CareProps {
  operation: CareOperation;
  label: string;
  children: string;
}

/** Work that every member does, with the answer of each. */
function Care({ operation, label, children }: CareProps) {
  const { sending, isBusy, send } = useSender<CareOperation>();
  // This work leaves no entry, so `Failure` must not send the person to the log.
  const isLost = sending.state === "failed" && sending.error instanceof Unanswered;
  return (
    <section class="card" aria-label={label}>
      <p>{children}</p>
      <button type="button" disabled={isBusy} onClick={() => send(operation, {})}>
        {label}
      </button>
      <div aria-live="polite">
        {sending.state === "waiting" && <p class="soft">Working…</p>}
        {sending.state === "done" &&
          sending.answer.members.map(({ member, answer, error }) => (
            <div key={member}>
              <b>
                <Name member={member} />:
              </b>{" "}
              {answer ? resultOf(answer) : <span class="problem">{plain(error ?? "")}</span>}
            </div>
          ))}
        {isLost ? (
          <p class="problem">There was no response. It is safe to try again.</p>
        ) : (
          <Failure sending={sending} />
        )}
      </div>
    </section>
  );
}

function resultOf(answer: Checked | Collected): ComponentChildren {
  return "freed_bytes" in answer ? collected(answer) : checked(answer);
}

function checked({ bytes, mended, damaged, damaged_paths }: Checked) {
  const read = `read ${size(bytes)}${mended > 0 ? ` and repaired ${count(mended, "chunk")}` : ""}.`;
  if (damaged === 0) return `${read} No files are damaged.`;
  return (
    <>
      {read} <span class="problem">{count(damaged, "file is", "files are")} damaged.</span>
      <Paths paths={damaged_paths} />
    </>
  );
}

function collected({ freed_bytes, kept_bytes }: Collected): string {
  return `freed ${size(freed_bytes)}; ${size(kept_bytes)} still in use.`;
}
