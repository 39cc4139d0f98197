import type { Worker } from "../../jobs/types.ts";
import { to } from "../../route.ts";
import { count, number, plain } from "../../words.ts";
import { Command } from "../command.tsx";
import { Some } from "../some.tsx";
import { Ago } from "../time.tsx";
import { JobProgress } from "./progress.tsx";

/** A shorter job is over before a person has read its name. */
const NAMED_AFTER_US = 4_000_000;
const NAMED_MAX = 3;

export function Workers({ workers, nowUs }: { workers: Worker[]; nowUs: number }) {
  const presentFirst = [...workers].sort((one, other) => +one.is_away - +other.is_away);
  return (
    <section aria-label="Workers">
      <h2>Workers</h2>
      {workers.length === 0 && (
        <div class="card">
          <p>There is no worker yet. These commands start one:</p>
          <Command>althing token new helper --role worker --out helper.token</Command>
          <Command>althing --token-file helper.token worker</Command>
        </div>
      )}
      <Some items={presentFirst} first={4} noun="workers">
        {(shown) => (
          <ul class="list padded">
            {shown.map((worker) => (
              <Item key={worker.key + worker.name} worker={worker} nowUs={nowUs} />
            ))}
          </ul>
        )}
      </Some>
    </section>
  );
}

function Item({ worker, nowUs }: { worker: Worker; nowUs: number }) {
  const [dot, words] = stateOf(worker);
  const named = worker.running.filter((job) => nowUs - job.claimed_us >= NAMED_AFTER_US);
  const labels = Object.entries(worker.labels).map(([name, value]) => `${name}=${value}`);
  const types = [...worker.types, ...(worker.runs_tasks ? ["all tasks"] : [])];
  return (
    <li>
      <details>
        <summary>
          <b class={`dot ${dot}`}>{plain(worker.name)}</b> {words}
        </summary>
        <small>Runs: {plain(types.join(", ")) || "nothing"}</small>
        <small>Labels: {plain(labels.join(", ")) || "none"}</small>
        <small>
          Last offer: <Ago ms={worker.offered_us / 1_000} />
        </small>
      </details>
      {named.slice(0, NAMED_MAX).map(({ id, type, progress }) => (
        <div key={id} class="held">
          <a href={to.job(id)}>
            {plain(type)}, job {id}
          </a>
          <JobProgress id={id} progress={progress} />
        </div>
      ))}
    </li>
  );
}

function stateOf({ is_away, running, slots }: Worker): [dot: string, words: string] {
  if (is_away) return slots === 0 ? ["ended", "has stopped"] : ["away", "is offline"];
  if (running.length === 0) return ["catching-up", "is idle"];
  return ["", `is busy: ${number(running.length)} of ${count(slots, "slot")}`];
}
