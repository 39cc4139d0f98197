import { useLayoutEffect, useRef } from "preact/hooks";
import { usePolled } from "../../answer.ts";
import { call } from "../../api.ts";
import { useJobs } from "../../jobs/ask.ts";
import type { Job } from "../../jobs/types.ts";
import { to } from "../../route.ts";
import { count, plain, size } from "../../words.ts";
import { Problem } from "../problem.tsx";
import { Some } from "../some.tsx";

const STAT_EVERY_MS = 60_000;

export function Result({ job }: { job: Job }) {
  if (job.value === null && job.written_count === 0) return null;
  return (
    <section aria-label="Result">
      <h2>Result</h2>
      {job.value !== null && <Printed text={job.value} label="Answer" />}
      <Some items={job.written} first={8} noun="keys">
        {(shown) => (
          <ul class="list padded">
            {shown.map((path) => (
              <Written key={path} path={path} />
            ))}
          </ul>
        )}
      </Some>
      {job.written_count > 0 && (
        <small>
          The job wrote <a href={to.entry(job.changed)}>{count(job.written_count, "key")}</a>.
        </small>
      )}
    </section>
  );
}

/** A key of a result. If the key holds a capsule that this token may read, the key is a link. */
function Written({ path }: { path: string }) {
  const isCapsule = () =>
    call("query:capsule.stat.v1", { path }).then(
      () => true,
      () => false,
    );
  const { value } = usePolled(`is a capsule: ${path}`, isCapsule, { everyMs: STAT_EVERY_MS });
  return <li>{value ? <a href={to.capsule(path)}>{plain(path)}</a> : plain(path)}</li>;
}

export function JobLog({ id }: { id: number }) {
  const { value, error } = useJobs("query:jobs.logs.v1", { id });
  if (!value?.text) return <Problem error={error} />;
  return (
    <section aria-label="Log">
      <h2>Log</h2>
      <Printed text={value.text} label="Printed text" follows />
      {value.dropped > 0 && (
        <small>The realm no longer keeps the first {size(value.dropped)}.</small>
      )}
    </section>
  );
}

/** With `follows`, the end of the text stays in view until the person scrolls up. */
function Printed({
  text,
  label,
  follows = false,
}: {
  text: string;
  label: string;
  follows?: boolean;
}) {
  const box = useRef<HTMLPreElement>(null);
  const old = box.current;
  const isAtEnd = !old || old.scrollHeight - old.scrollTop - old.clientHeight < 2;
  useLayoutEffect(() => {
    if (follows && isAtEnd) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [text]);
  // Commands like ffmpeg end each line of their progress with a carriage return.
  const lines = text.replace(/\r\n?/g, "\n");
  return (
    // biome-ignore lint/a11y/useSemanticElements: a group that is not part of a form.
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must reach a box that scrolls.
    <pre ref={box} tabIndex={0} role="group" aria-label={label}>
      {plain(lines)}
    </pre>
  );
}
