import { Allowed } from "../components/allowed.tsx";
import { Command } from "../components/command.tsx";
import { Failure } from "../components/failure.tsx";
import { Facts } from "../components/jobs/facts.tsx";
import { Frame } from "../components/jobs/frame.tsx";
import { JobLog, Result } from "../components/jobs/output.tsx";
import { JobProgress } from "../components/jobs/progress.tsx";
import { useJobs } from "../jobs/ask.ts";
import type { Job } from "../jobs/types.ts";
import { DOTS, span } from "../jobs/words.ts";
import { useSender } from "../send.ts";
import { capital, plain } from "../words.ts";

export function JobPage({ id }: { id: number }) {
  const { value: job, error } = useJobs("query:jobs.show.v1", { id });
  return (
    <Frame title={`Job ${id}`} error={error}>
      {job && (
        <>
          <p class="lead">{plain(job.type)}</p>
          <State job={job} />
          <Result job={job} />
          <JobLog id={id} />
          <Facts job={job} />
        </>
      )}
    </Frame>
  );
}

function State({ job }: { job: Job }) {
  const { id, state, waits, error } = job;
  const { sending, isBusy, send } = useSender();
  const button = (verb: "cancel" | "retry", words = capital(verb)) => (
    // Cancel turns into Retry, and keeps the focus, which `disabled` would take from it.
    <Allowed to={`jobs.${verb}`}>
      <button
        type="button"
        aria-disabled={isBusy}
        onClick={() => !isBusy && send(`action:jobs.${verb}.v1`, { id })}
      >
        {words}
      </button>
    </Allowed>
  );
  return (
    <section class="card" aria-label="State">
      <div class="apart wraps">
        <b class={`dot ${DOTS[state]}`} role="status">
          {sentenceOf(job)}
        </b>
        <div class="buttons">
          {state === "dead" && button("cancel", "Dismiss")}
          {state === "delayed" && button("retry", "Run now")}
          {state !== "done" &&
            button(state === "dead" || state === "cancelled" ? "retry" : "cancel")}
        </div>
      </div>
      {waits && (
        <p class={waits.is_stuck ? "attention" : "soft"}>Why it is waiting: {plain(waits.text)}</p>
      )}
      {waits?.remedy && <Command>{plain(waits.remedy)}</Command>}
      {state === "running" && <JobProgress id={id} progress={job.progress} />}
      {error !== null && (
        <p class={state === "dead" ? "problem" : "soft"}>Last error: {plain(error)}</p>
      )}
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
    </section>
  );
}

function sentenceOf({ state, worker, claimed_us, changed_us }: Job): string {
  const place = `on ${plain(worker ?? "")}`;
  if (state === "running") return `Running ${place}.`;
  if (state === "done")
    return `Done ${place}, in ${span((changed_us - (claimed_us ?? changed_us)) / 1e6)}.`;
  return state === "dead"
    ? "Dead: this job runs again only if you retry it."
    : `${capital(state)}.`;
}
