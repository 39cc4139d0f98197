import { Frame } from "../components/jobs/frame.tsx";
import { GroupProgress } from "../components/jobs/progress.tsx";
import { Queue } from "../components/jobs/queue.tsx";
import { useJobs } from "../jobs/ask.ts";
import { plain } from "../words.ts";

export function JobGroupPage({ name }: { name: string }) {
  const { value, error } = useJobs("query:jobs.group.v1", { name });
  return (
    <Frame title={plain(name)} error={error}>
      {value && (
        <>
          <section class="card" aria-label="Progress">
            <GroupProgress group={value} atMs={value.atMs} />
          </section>
          <Queue counts={value.counts} group={name} />
        </>
      )}
    </Frame>
  );
}
