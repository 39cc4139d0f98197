import { ListChecks } from "lucide-preact";
import { Allowed } from "../components/allowed.tsx";
import { Command } from "../components/command.tsx";
import { Empty } from "../components/empty.tsx";
import { Frame } from "../components/jobs/frame.tsx";
import { GroupProgress } from "../components/jobs/progress.tsx";
import { Queue } from "../components/jobs/queue.tsx";
import { Schedules } from "../components/jobs/schedules.tsx";
import { Workers } from "../components/jobs/workers.tsx";
import { Some } from "../components/some.tsx";
import { type Timed, useJobs, useRate } from "../jobs/ask.ts";
import type { Overview } from "../jobs/types.ts";
import { rateOf, waiting } from "../jobs/words.ts";
import { to } from "../route.ts";
import { count, number, plain } from "../words.ts";

interface Props {
  overview: Timed<Overview>;
}

export function JobsPage() {
  const { value, error } = useJobs("query:jobs.overview.v1", {});
  return <Frame error={error}>{value && <Parts overview={value} />}</Frame>;
}

function Parts({ overview }: Props) {
  const { counts, workers, groups, rules, now_us } = overview;
  const hasJobs = Object.values(counts).some((jobs) => jobs > 0);
  const limits = Object.entries(rules.limits).map(
    ([selector, most]) => `${number(most)} of ${selected(selector)}`,
  );
  return (
    <>
      {hasJobs ? <Summary overview={overview} /> : <NoJobs />}
      {rules.paused.length > 0 && (
        <p class="attention">Paused: {rules.paused.map(selected).join(", ")}.</p>
      )}
      {limits.length > 0 && <p class="soft">Limits on running jobs: {limits.join(", ")}.</p>}
      <Stuck overview={overview} />
      <div class="sides">
        <Workers workers={workers} nowUs={now_us} />
        {groups.length > 0 && <Groups overview={overview} />}
      </div>
      {hasJobs && <Queue counts={counts} />}
      <Schedules />
    </>
  );
}

function selected(selector: string): string {
  return selector === "*" ? "all jobs" : `the jobs with ${plain(selector)}`;
}

function NoJobs() {
  return (
    <Empty icon={ListChecks} title="No jobs">
      <p>A job is work that one machine asks for and a worker does.</p>
      <Allowed to="jobs.request">
        <p>This command shows how to submit one:</p>
        <Command>althing job submit --help</Command>
      </Allowed>
    </Empty>
  );
}

function Summary({ overview: { counts, entered, atMs } }: Props) {
  const rate = useRate(entered.done, atMs);
  const isIdle = counts.running + waiting(counts) === 0;
  return (
    <p class="lead">
      <b>
        {isIdle
          ? "No jobs are running or waiting."
          : `${count(counts.running, "job")} running, ${number(waiting(counts))} waiting.`}
      </b>
      {rate !== null && ` Recent rate: ${rateOf(rate)}.`}
    </p>
  );
}

/** Other reasons come and go within moments, so only the rows of the queue name them. */
function Stuck({ overview }: Props) {
  const stuck = overview.waiting.filter(({ waits }) => waits.is_stuck);
  if (stuck.length === 0) return null;
  return (
    <section class="card asking" aria-label="Stuck jobs">
      <Some items={stuck} first={3} noun="reasons">
        {(shown) =>
          shown.map(({ type, jobs, waits }) => (
            <div key={type + waits.text}>
              <p>
                <b>
                  {count(jobs, "job")} of type {plain(type)} cannot start:
                </b>{" "}
                {plain(waits.text)}
              </p>
              {waits.remedy !== null && <Command>{plain(waits.remedy)}</Command>}
            </div>
          ))
        }
      </Some>
    </section>
  );
}

function Groups({ overview: { groups, atMs } }: Props) {
  return (
    <section aria-label="Groups">
      <h2>Groups</h2>
      <Some items={groups} first={3} noun="groups">
        {(shown) => (
          <ul class="list padded">
            {shown.map((group) => (
              <li key={group.name}>
                <a href={to.jobGroup(group.name)}>{plain(group.name)}</a>
                <GroupProgress group={group} atMs={atMs} />
              </li>
            ))}
          </ul>
        )}
      </Some>
    </section>
  );
}
