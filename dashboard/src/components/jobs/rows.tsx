import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Timed } from "../../jobs/ask.ts";
import { isRush } from "../../jobs/pace.ts";
import type { Job } from "../../jobs/types.ts";
import { DOTS, progressOf } from "../../jobs/words.ts";
import type { Output } from "../../operations.ts";
import { to } from "../../route.ts";
import { moment, plain } from "../../words.ts";
import { Time } from "../time.tsx";

type Listed = Timed<Output<"query:jobs.list.v1">>;

/** Rows keep their places while a person aims at one, and while jobs come too fast to read. */
export function Rows(props: { fresh: Listed; children: (shown: Job[]) => ComponentChildren }) {
  const { fresh } = props;
  const list = useRef<HTMLOListElement>(null);
  const previous = useRef(fresh);
  const [placed, place] = useState(fresh);
  useLayoutEffect(() => {
    // On a touch screen, `:hover` stays after the finger has left.
    const aim = matchMedia("(hover: hover)").matches ? ":hover, :focus-within" : ":focus-within";
    const holds = list.current?.matches(aim) || isRush(previous.current.jobs, fresh.jobs);
    previous.current = fresh;
    place((old) =>
      holds && old.jobs.length > 0 && order(old) !== order(fresh) ? renewed(old, fresh) : fresh,
    );
  }, [fresh]);
  return (
    <>
      <p class="still">
        {placed !== fresh && (
          <>
            <small>As of {moment(placed.atMs, 0)}.</small>
            <button type="button" class="quiet" onClick={() => place(fresh)}>
              Update
            </button>
          </>
        )}
      </p>
      <ol ref={list} class="rows" aria-label="Jobs">
        {placed.jobs.map((job) => (
          <Row key={job.id} job={job} />
        ))}
      </ol>
      {props.children(placed.jobs)}
    </>
  );
}

function order({ jobs }: Listed): string {
  return jobs.map(({ id }) => id).join();
}

function renewed(old: Listed, fresh: Listed): Listed {
  return { ...old, jobs: old.jobs.map((job) => fresh.jobs.find(({ id }) => id === job.id) ?? job) };
}

function Row({ job }: { job: Job }) {
  const needsAttention = job.state === "dead" || job.waits?.is_stuck;
  return (
    <li>
      <a href={to.job(job.id)}>
        <span class={`dot ${DOTS[job.state]}`}>{job.state}</span>
        <span class="what">
          <span>
            <b>{plain(job.type)}</b> {plain(job.inputs[0] ?? "")}
          </span>
          <small class={needsAttention ? "attention" : ""}>{noteOf(job)}</small>
        </span>
        <small>
          job {job.id} · <Time ms={job.changed_us / 1_000} />
        </small>
      </a>
    </li>
  );
}

function noteOf({ state, waits, error, worker, progress }: Job): string {
  if (waits) return plain(waits.text);
  if (state === "dead") return plain(error ?? "");
  const steps = state === "running" && progress ? ` · ${progressOf(progress)}` : "";
  return worker === null ? "not claimed by any worker" : `on ${plain(worker)}${steps}`;
}
