// The large numbers of the home page. If the token may not read a number, its card is left out.

import type { ComponentChildren } from "preact";
import { type Answered, useAnswer } from "../answer.ts";
import { Away } from "../api.ts";
import { useHealth } from "../capsules/ask.ts";
import { stateOf, summaryOf } from "../capsules/health.ts";
import { useCell } from "../cell.ts";
import { useJobs } from "../jobs/ask.ts";
import { waiting } from "../jobs/words.ts";
import { applied, link } from "../live.ts";
import { to } from "../route.ts";
import type { House } from "../types.ts";
import { number } from "../words.ts";

/** The question about capsules goes to all members. */
const HEALTH_EVERY_MS = 15_000;

/** The numbers that an observer knows too. */
export function Numbers({ now, children }: { now: House; children?: ComponentChildren }) {
  const last = useCell(applied);
  const isAway = useCell(link).state === "away";
  const programs = useAnswer("query:program.list.v1").value?.programs;
  const running = programs?.filter((program) => program.active && !program.disabled);
  return (
    <>
      <h2>{isAway ? "Before" : "Now"}</h2>
      <dl class="cards">
        <Card name="Machines online" value={now.answering} unit={`of ${number(now.voters)}`} />
        <Card
          name="Can afford to lose"
          value={now.may_fail}
          unit={now.may_fail === 1 ? "machine" : "machines"}
        />
        {children}
        {running && <Card name="Programs" value={running.length} unit="running" />}
        <Card name="Entries in the log" value={last} />
      </dl>
    </>
  );
}

/** The numbers of a member, with its capsules, jobs and extensions. */
export function MemberNumbers({ now }: { now: House }) {
  const health = lastKnown(useHealth(HEALTH_EVERY_MS));
  const jobs = lastKnown(useJobs("query:jobs.overview.v1", {}))?.counts;
  const listed = useAnswer("query:extension.list.v1");
  const extensions = lastKnown(listed)?.extensions;
  const running = extensions?.filter(({ state }) => state === "running");
  return (
    <>
      <Numbers now={now}>
        {jobs && <Card name="Jobs running" value={jobs.running} />}
        {jobs && <Card name="Jobs waiting" value={waiting(jobs)} />}
        {health && <Card name="Files" value={health.capsules} />}
        {running && <Card name="Extensions" value={running.length} unit="running" />}
      </Numbers>
      {health && health.capsules > 0 && (
        <p class="more">
          <a href={to.store}>Storage</a>: {summaryOf(health)} {stateOf(health)[1]}
        </p>
      )}
    </>
  );
}

/** While the node is offline, its last answer counts. After a refusal, no answer counts. */
function lastKnown<T>({ value, error }: Answered<T>): T | null {
  return error === null || error instanceof Away ? value : null;
}

function Card(props: { name: string; value: number; unit?: string }) {
  return (
    <div>
      <dt>{props.name}</dt>
      <dd>
        {number(props.value)} {props.unit && <small>{props.unit}</small>}
      </dd>
    </div>
  );
}
