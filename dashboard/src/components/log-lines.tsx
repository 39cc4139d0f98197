import { useAnswer } from "../answer.ts";
import type { Schemas } from "../operations.ts";
import { to } from "../route.ts";
import { number, plain } from "../words.ts";

const LINES_MAX = 1_000;
const LINES_SHOWN = 50;

export function ProgramLines({ program }: { program: string }) {
  const { value } = useAnswer("query:program.logs.v1", { program, limit: LINES_MAX });
  return <LogLines all={value?.lines ?? []} />;
}

export function ActorLines({ actor }: { actor: string }) {
  const { value } = useAnswer("query:actor.logs.v1", { actor, limit: LINES_MAX });
  return <LogLines all={value?.lines ?? []} />;
}

/** What a program or an actor logged on this node, newest first. */
function LogLines({ all }: { all: Schemas["LoggedLine"][] }) {
  const lines = all.slice(-LINES_SHOWN).reverse();
  if (lines.length === 0) return null;
  return (
    <>
      <h2>Log output</h2>
      <ol class="lines">
        {lines.map((line) => (
          <li key={line.number} class={line.level}>
            <span>{plain(line.text)}</span>
            <small>
              {line.level === "warn" || line.level === "error" ? `${line.level}, ` : ""}
              <a href={to.entry(line.index)}>entry {number(line.index)}</a>
            </small>
          </li>
        ))}
      </ol>
    </>
  );
}
