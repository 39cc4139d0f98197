import { Fragment } from "preact";
import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { useAsked } from "../../answer.ts";
import { call } from "../../api.ts";
import { to } from "../../route.ts";
import { count, plain } from "../../words.ts";
import { Problem } from "../problem.tsx";
import { Name } from "./member.tsx";

const EXPLAIN = "query:capsule.explain.v1";
const ASK_EVERY_MS = 3_000;

/** `query:capsule.explain.v1` */
interface Explanation {
  layout: Layout;
  is_settled: boolean;
  decided: { program: string; warning: string | null } | null;
  /** Null if the member does not answer. */
  members: { member: number; forms: Record<string, number> | null }[];
}

interface Layout {
  stripe?: { data: number; parity: number };
  members: number[];
}

/** Where the chunks of a capsule lie. Each question goes to all members, so the page asks only on demand. */
export function Place({ path }: { path: string }) {
  const [isOpen, setOpen] = useState(false);
  if (!useAccess().may("members")) return null;
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Where it lies</summary>
      {isOpen && <Explained path={path} />}
    </details>
  );
}

function Explained({ path }: { path: string }) {
  const ask = () => call<Explanation>(EXPLAIN, { path });
  const { value, error } = useAsked(EXPLAIN + path, ask, { everyMs: ASK_EVERY_MS, ages: true });
  if (value === null) return <Problem error={error} />;
  return (
    <>
      <Problem error={error} />
      <p>
        {layoutOf(value.layout)} {!value.is_settled && "The chunks are on their way there. "}
        <Decider decided={value.decided} />
      </p>
      <dl class="facts">
        {value.members.map(({ member, forms }) => (
          <Fragment key={member}>
            <dt>
              <Name member={member} />
            </dt>
            <dd>{forms ? formsOf(forms) : "does not answer"}</dd>
          </Fragment>
        ))}
      </dl>
    </>
  );
}

function Decider({ decided }: Pick<Explanation, "decided">) {
  if (decided === null) return <>This is the default.</>;
  const program = <a href={to.program(decided.program)}>{plain(decided.program)}</a>;
  if (decided.warning === null) return <>The program {program} decided this.</>;
  return (
    <>
      This is the default, because the program {program} failed: {plain(decided.warning)}
    </>
  );
}

function layoutOf({ stripe, members }: Layout): string {
  if (stripe === undefined) return `${count(members.length, "whole copy", "whole copies")}.`;
  return `Shards on ${members.length} machines. Any ${stripe.data} of them give all bytes.`;
}

function formsOf(forms: Record<string, number>): string {
  const each = Object.entries(forms).map(([form, chunks]) => `${form}: ${count(chunks, "chunk")}`);
  return plain(each.join(", "));
}
