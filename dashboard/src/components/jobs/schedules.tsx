import { useJobs } from "../../jobs/ask.ts";
import type { Schedule } from "../../jobs/types.ts";
import { due } from "../../jobs/words.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";
import { Problem } from "../problem.tsx";
import { Some } from "../some.tsx";

export function Schedules() {
  const { value, error } = useJobs("query:jobs.schedules.v1", {});
  if (!value?.schedules.length) return <Problem error={error} />;
  const refusedFirst = [...value.schedules].sort(
    (one, other) => +other.is_refused - +one.is_refused,
  );
  return (
    <section aria-label="Schedules">
      <h2>Schedules</h2>
      <Some items={refusedFirst} first={8} noun="schedules">
        {(shown) => (
          <ul class="list padded">
            {shown.map((schedule) => (
              <Item key={schedule.name} schedule={schedule} />
            ))}
          </ul>
        )}
      </Some>
    </section>
  );
}

function Item({ schedule }: { schedule: Schedule }) {
  const { name, type, cron, zone, zone_name, next_us, last_job, skipped, is_refused } = schedule;
  return (
    <li>
      <div class="apart wraps">
        <b>{plain(name)}</b>
        <span class="soft">next: {next_us === null ? "never" : due(next_us)}</span>
      </div>
      <small>
        {plain(type)} at <code>{plain(cron)}</code>, {plain(zone_name ?? zone)}.{" "}
        {last_job !== null && <a href={to.job(last_job)}>Last job: {last_job}</a>}
        {schedule.last_state && ` (${schedule.last_state})`}
      </small>
      {schedule.obstacle && (
        <small class="attention">Its jobs cannot start: {plain(schedule.obstacle.text)}</small>
      )}
      {skipped !== null && (
        <small class={is_refused ? "attention" : ""}>
          The last scheduled run was skipped: {plain(skipped)}
        </small>
      )}
    </li>
  );
}
