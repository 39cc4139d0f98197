import { type ComponentChildren, Fragment } from "preact";
import { useEffect } from "preact/hooks";
import { useCell } from "../../cell.ts";
import type { Job } from "../../jobs/types.ts";
import { due } from "../../jobs/words.ts";
import { learn, nameOf, names } from "../../names.ts";
import { to } from "../../route.ts";
import { count, number, plain } from "../../words.ts";
import { Paths } from "../capsules/frame.tsx";
import { ShowJson } from "../json.tsx";
import { Time } from "../time.tsx";

export function Facts({ job }: { job: Job }) {
  useCell(names);
  useEffect(() => learn([job.author]), [job]);
  const facts = Object.entries(factsOf(job)).filter(([, value]) => value);
  return (
    <section aria-label="Request">
      <h2>Request</h2>
      <dl class="facts">
        {facts.map(([name, value]) => (
          <Fragment key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </Fragment>
        ))}
      </dl>
      {Object.keys(job.arguments).length > 0 && (
        <ShowJson value={job.arguments} label="Arguments" />
      )}
    </section>
  );
}

function factsOf(job: Job): Record<string, ComponentChildren> {
  const allowed = job.attempts === null ? "" : ` of ${number(job.attempts)}`;
  const lost = job.lost > 0 ? `; the worker stopped responding ${count(job.lost, "time")}` : "";
  return {
    Author: nameOf(job.author),
    Requested: <Entry index={job.requested} us={job.requested_us} />,
    Changed: job.changed !== job.requested && <Entry index={job.changed} us={job.changed_us} />,
    Attempts: `${number(job.attempt)}${allowed}${lost}`,
    Priority: job.priority,
    Starts: job.start_us && due(job.start_us),
    Deadline: job.deadline_at_us && due(job.deadline_at_us),
    After: job.after.length > 0 && (
      <div class="buttons">
        {job.after.map((id) => (
          <a key={id} href={to.job(id)}>
            job {id}
          </a>
        ))}
      </div>
    ),
    Group: job.group && <a href={to.jobGroup(job.group)}>{plain(job.group)}</a>,
    Schedule: plain(job.schedule ?? ""),
    Requires: plain(job.requires.join(", ")),
    Inputs: job.inputs.length > 0 && <Paths paths={job.inputs} />,
    Places: plain(job.places.join(", ")),
  };
}

function Entry({ index, us }: { index: number; us: number }) {
  return (
    <>
      <Time ms={us / 1_000} />, in <a href={to.entry(index)}>entry {number(index)}</a>
    </>
  );
}
