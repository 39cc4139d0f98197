import { useState } from "preact/hooks";
import { usePolled } from "../../answer.ts";
import { call } from "../../api.ts";
import type { Called } from "../../extensions.ts";
import { to } from "../../route.ts";
import { number, plain } from "../../words.ts";
import { Problem } from "../problem.tsx";
import { Some } from "../some.tsx";
import { Time } from "../time.tsx";

const POLL_EVERY_MS = 2_000;
const FIRST_ITEMS = 8;

/** Queries and log lines leave no entry in the log, so the page has to poll for them. */
function useJournal<T>(title: string, name: string, ask: () => Promise<T>) {
  return usePolled(`${title} of ${name}`, ask, {
    everyMs: POLL_EVERY_MS,
    ages: true,
  });
}

export function Journal({ name }: { name: string }) {
  const { value, error } = useJournal("calls", name, () =>
    call("query:extension.audit.v1", { name }),
  );
  const [onlyFailed, setOnlyFailed] = useState(false);
  const calls = value?.calls.filter((called) => !onlyFailed || called.error !== null).reverse();
  return (
    <section aria-label="Journal">
      <div class="apart heading">
        <h2>Journal</h2>
        <label class="check soft">
          <input type="checkbox" checked={onlyFailed} onChange={() => setOnlyFailed(!onlyFailed)} />
          Only failures
        </label>
      </div>
      <Problem error={error} />
      <SilentMembers members={value?.silent_members} />
      {calls?.length === 0 && (
        <p class="soft">There are no {onlyFailed && "failed "}calls on record.</p>
      )}
      <Some items={calls ?? []} first={FIRST_ITEMS} noun="calls">
        {(shown) => (
          <ol class="lines">
            {shown.map((called) => (
              <Call key={called.time_us} {...called} />
            ))}
          </ol>
        )}
      </Some>
    </section>
  );
}

function SilentMembers({ members = [] }: { members: number[] | undefined }) {
  return (
    <>
      {members.map((member) => (
        <p key={member} class="problem">
          Member {String(member)} did not respond, so its part is missing.
        </p>
      ))}
    </>
  );
}

function Call({ time_us, operation, target, index, error, count }: Called) {
  return (
    <li>
      <div>
        <code>{plain(operation)}</code> <span class="soft">{plain(target ?? "")}</span>
        {error !== null && <p class="problem">{plain(error)}</p>}
      </div>
      <small>
        {count > 1 && `${number(count)} times, `}
        {index !== null && (
          <>
            <a href={to.entry(index)}>entry {number(index)}</a>,{" "}
          </>
        )}
        <Time ms={time_us / 1_000} />
      </small>
    </li>
  );
}

export function Lines({ name }: { name: string }) {
  const { value, error } = useJournal("log lines", name, () =>
    call("query:extension.logs.v1", { name }),
  );
  return (
    <section aria-label="Log lines">
      <h2>Log lines</h2>
      <Problem error={error} />
      <SilentMembers members={value?.silent_members} />
      {value?.lines.length === 0 && <p class="soft">There are no log lines on record.</p>}
      <Some items={value?.lines.toReversed() ?? []} first={FIRST_ITEMS} noun="lines">
        {(shown) => (
          <ol class="lines">
            {shown.map(({ time_us, level, text }, at) => (
              <li key={at} class={level}>
                <span>{plain(text)}</span>
                <small>
                  {level !== "info" && `${level}, `}
                  <Time ms={time_us / 1_000} />
                </small>
              </li>
            ))}
          </ol>
        )}
      </Some>
    </section>
  );
}
