import { useState } from "preact/hooks";
import { useJobs } from "../../jobs/ask.ts";
import type { Counts, Job, State } from "../../jobs/types.ts";
import { DOTS } from "../../jobs/words.ts";
import type { Input } from "../../operations.ts";
import { useSender } from "../../send.ts";
import { capital, count, number, plain } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { Failure } from "../failure.tsx";
import { Problem } from "../problem.tsx";
import { Rows } from "./rows.tsx";

const ROWS = 15;

interface Filter {
  state: State | null;
  type: string | null;
  /** The cursor of each older page that the person has turned to. */
  cursors: string[];
}

/** The browser's history keeps the filter, so Back from a job shows the same list. */
function useFilter(): [Filter, (change: Partial<Filter>) => void] {
  const [filter, setFilter] = useState<Filter>(
    history.state?.jobs ?? { state: null, type: null, cursors: [] },
  );
  const change = (change: Partial<Filter>) => {
    const jobs = { ...filter, cursors: [], ...change };
    history.replaceState({ jobs }, "");
    setFilter(jobs);
  };
  return [filter, change];
}

export function Queue({ counts, group = null }: { counts: Counts; group?: string | null }) {
  const [{ state, type, cursors }, change] = useFilter();
  const input: Input<"query:jobs.list.v1"> = {
    state,
    type,
    group,
    next: cursors.at(-1) ?? null,
    limit: ROWS,
  };
  const { value, error } = useJobs("query:jobs.list.v1", input);
  const next = value?.next ?? null;
  return (
    <section aria-label="Queue">
      <h2>Queue</h2>
      <div class="filters">
        <States counts={counts} chosen={state} choose={(state) => change({ state })} />
        <Types jobs={value?.jobs ?? []} chosen={type} choose={(type) => change({ type })} />
      </div>
      <Problem error={error} />
      {value && (
        <Rows key={JSON.stringify(input)} fresh={value}>
          {(shown) => state === "dead" && <RetryAll ids={shown.map(({ id }) => id)} />}
        </Rows>
      )}
      {value?.jobs.length === 0 && (
        <p class="soft">
          {next === null ? "No job matches." : "No job matches so far. Older jobs may match."}
        </p>
      )}
      {(next !== null || cursors.length > 0) && (
        // A button that is `disabled` would lose the focus.
        <div class="buttons">
          <button
            type="button"
            aria-disabled={cursors.length === 0}
            onClick={() => change({ cursors: cursors.slice(0, -1) })}
          >
            Newer
          </button>
          <button
            type="button"
            aria-disabled={next === null}
            onClick={() => next !== null && change({ cursors: [...cursors, next] })}
          >
            Older
          </button>
        </div>
      )}
    </section>
  );
}

interface Choice<T> {
  chosen: T | null;
  choose: (value: T | null) => void;
}

function States({ counts, chosen, choose }: Choice<State> & { counts: Counts }) {
  return (
    <fieldset class="states" aria-label="State">
      {[null, ...(Object.keys(DOTS) as State[])].map((state) => (
        <button
          key={state}
          type="button"
          aria-pressed={state === chosen}
          onClick={() => choose(state)}
        >
          <small>{capital(state ?? "all")}</small>{" "}
          <b class={state === "dead" && counts.dead > 0 ? "attention" : ""}>
            {number(state ? counts[state] : Object.values(counts).reduce((sum, one) => sum + one))}
          </b>
        </button>
      ))}
    </fieldset>
  );
}

function Types({ jobs, chosen, choose }: Choice<string> & { jobs: Job[] }) {
  const offered = useJobs("query:jobs.types.v1", {}).value?.types ?? [];
  const names = new Set([...offered.map(({ name }) => name), ...jobs.map(({ type }) => type)]);
  if (chosen !== null) names.add(chosen);
  return (
    <select
      aria-label="Type"
      value={chosen ?? ""}
      onChange={(event) => choose(event.currentTarget.value || null)}
    >
      <option value="">All types</option>
      {[...names].sort().map((name) => (
        <option key={name} value={name}>
          {plain(name)}
        </option>
      ))}
    </select>
  );
}

function RetryAll({ ids }: { ids: number[] }) {
  const { sending, isBusy, send } = useSender<"action:jobs.retry_many.v1">();
  const answer = sending.state === "done" ? sending.answer : null;
  // A job must be open again before the jobs that wait for it.
  const retry = () =>
    !isBusy &&
    send("action:jobs.retry_many.v1", { ids: [...ids].sort((one, other) => one - other) });
  return (
    <div class="buttons">
      {ids.length > 0 && (
        <Allowed to="jobs.retry">
          <button type="button" onClick={retry}>
            Retry {ids.length === 1 ? "this job" : `these ${ids.length} jobs`}
          </button>
        </Allowed>
      )}
      <div aria-live="polite">
        {answer && <p class="soft">Retried {count(answer.jobs.length, "job")}.</p>}
        {answer?.refused[0] && (
          <p class="problem">
            The node refused {count(answer.refused.length, "job")}:{" "}
            {plain(answer.refused[0].message)}
          </p>
        )}
        <Failure sending={sending} />
      </div>
    </div>
  );
}
