import { type Health, type Named, stateOf, workOf } from "../../capsules/health.ts";
import { to } from "../../route.ts";
import { count, number, plain } from "../../words.ts";
import { Paths } from "./frame.tsx";
import { Name } from "./member.tsx";

/** Whether all capsules are whole, the names of the others, and the progress of repairs and moves. */
export function HealthCard({ health }: { health: Health }) {
  const [state, sentence] = stateOf(health);
  const { done_bytes, left_bytes, moving, waiting } = health;
  return (
    <section class="card" aria-label="Health">
      <p class={`dot ${state}`} role="status">
        <b>{sentence}</b>
      </p>
      {health.lost.count > 0 && <p>Start the machines that are off, or add these files again.</p>}
      <Some title="Lost" named={health.lost} isOpen />
      <Some title="Degraded" named={health.degraded} />
      <Some title="Being repaired" named={health.being_repaired} />
      {moving > 0 && <p>{count(moving, "file is", "files are")} being moved to other machines.</p>}
      {waiting > 0 && (
        <p>
          {count(waiting, "file")} will be moved unless the placement program changes its decision.
        </p>
      )}
      {left_bytes > 0 && (
        <label>
          <progress max={done_bytes + left_bytes} value={done_bytes} />
          <small>{workOf(health)}</small>
        </label>
      )}
      <Obstacles health={health} />
    </section>
  );
}

function Some({ title, named, isOpen = false }: { title: string; named: Named; isOpen?: boolean }) {
  if (named.count === 0) return null;
  const more = named.count - named.paths.length;
  return (
    <details open={isOpen}>
      <summary>
        {title}: {number(named.count)}
      </summary>
      <Paths paths={named.paths} />
      {more > 0 && <p class="soft">And {number(more)} more.</p>}
    </details>
  );
}

function Obstacles({ health }: { health: Health }) {
  return (
    <>
      {health.members.map(
        ({ member, obstacle }) =>
          obstacle !== null && (
            <p key={member} class="problem">
              <Name member={member} />: {plain(obstacle)}
            </p>
          ),
      )}
      {health.warnings.map(({ program, warning, count: capsules, path }) => (
        <p key={`${program} ${warning}`}>
          The placement program <a href={to.program(program)}>{plain(program)}</a> failed for{" "}
          {count(capsules, "file")}, such as <a href={to.capsule(path)}>{plain(path)}</a>:{" "}
          {plain(warning)}
        </p>
      ))}
    </>
  );
}
