import { useRate } from "../../jobs/ask.ts";
import type { Group, Progress } from "../../jobs/types.ts";
import { progressOf, rateOf, span, waiting } from "../../jobs/words.ts";
import { number, plain } from "../../words.ts";

export function JobProgress({ id, progress }: { id: number; progress: Progress | null }) {
  if (progress === null) return null;
  const [done, total] = [Number(progress.done), Number(progress.total)];
  return (
    <div>
      {total > 0 && <progress aria-label={`Job ${id}`} max={total} value={done} />}
      <small>{progressOf(progress)}</small>
    </div>
  );
}

export function GroupProgress({ group: { name, counts }, atMs }: { group: Group; atMs: number }) {
  const ended = counts.done + counts.dead + counts.cancelled;
  const left = waiting(counts) + counts.running;
  const rate = useRate(counts.done + counts.dead, atMs);
  return (
    <div>
      {left > 0 && <progress aria-label={plain(name)} max={ended + left} value={ended} />}
      <small>
        {number(counts.done)} of {number(ended + left)} done
        {counts.dead > 0 && <span class="attention"> · {number(counts.dead)} dead</span>}
        {counts.cancelled > 0 && ` · ${number(counts.cancelled)} cancelled`}
      </small>
      {left > 0 && (
        <small>
          {number(left)} left
          {rate !== null && ` · ${rateOf(rate)} · ${span(Math.ceil(left / rate))}`}
        </small>
      )}
    </div>
  );
}
