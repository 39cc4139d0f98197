import { useEffect } from "preact/hooks";
import { useAnswer } from "../answer.ts";
import { useCell } from "../cell.ts";
import { ShowBytes, ShowJson } from "../components/json.tsx";
import { ShowOutcome } from "../components/outcome.tsx";
import { Problem } from "../components/problem.tsx";
import { Time } from "../components/time.tsx";
import { Title } from "../components/title.tsx";
import { learn, names, whoIs } from "../names.ts";
import { to } from "../route.ts";
import type { Entry, Instruction } from "../types.ts";
import { number, plain } from "../words.ts";

export function EntryPage({ index }: { index: number }) {
  const { value, error } = useAnswer("query:log.list.v1", { from: index, limit: 1 });
  const entry = value?.entries.find((found) => found.index === index);
  return (
    <>
      <p class="path">
        <a href={to.log}>Log</a>
      </p>
      <Title tab={`Entry ${number(index)}`}>Entry {number(index)}</Title>
      <Problem error={error} />
      {entry && <Shown entry={entry} />}
      {value && !entry && <p class="lead">This entry does not exist, or not yet.</p>}
      <nav class="steps" aria-label="Entries">
        {index > (value?.first_kept ?? 1) && <a href={to.entry(index - 1)}>Previous entry</a>}
        {index < (value?.last ?? 0) && <a href={to.entry(index + 1)}>Next entry</a>}
      </nav>
    </>
  );
}

function Shown({ entry }: { entry: Entry }) {
  useCell(names);
  useEffect(() => learn([entry.author ?? null]), [entry]);
  const instructions = entry.instructions ?? [];
  return (
    <>
      <p class="lead">
        <b>{whoIs(entry.author)}</b> {plain(entry.summary ?? "")}
        {entry.timestamp_us != null && (
          <>
            , <Time ms={entry.timestamp_us / 1_000} />
          </>
        )}
      </p>
      {instructions.map((instruction, at) => (
        <ShowInstruction key={at} instruction={instruction} />
      ))}
      {entry.outcome && (
        <section class="card">
          <ShowOutcome outcome={entry.outcome} />
        </section>
      )}
      {entry.checkpoint && <ShowJson value={entry.checkpoint} label="Checkpoint" />}
      <Signed entry={entry} />
    </>
  );
}

function ShowInstruction({ instruction }: { instruction: Instruction }) {
  const { program, method, args, args_base64: base64, outcome } = instruction;
  return (
    <section class="card">
      <h2>
        {plain(program)}/{plain(method)}
      </h2>
      {args !== undefined && <ShowJson value={args} label="Instruction" />}
      {base64 != null && <ShowBytes base64={base64} label="Instruction" />}
      <h3>Outcome</h3>
      {outcome ? <ShowOutcome outcome={outcome} /> : <p>It is no longer stored.</p>}
    </section>
  );
}

/** The raw signature, folded away. */
function Signed({ entry }: { entry: Entry }) {
  if (entry.author == null) return null;
  return (
    <details>
      <summary>Signature</summary>
      <dl class="facts">
        <dt>Key</dt>
        <dd>
          <code>{entry.author}</code>
        </dd>
        {entry.signature != null && (
          <>
            <dt>Signature</dt>
            <dd>
              <code>{entry.signature}</code>
            </dd>
          </>
        )}
        <dt>Session</dt>
        <dd>
          {entry.session}, instruction {entry.sequence} in it
        </dd>
        <dt>Term</dt>
        <dd>{entry.term}</dd>
      </dl>
    </details>
  );
}
