import { Fragment } from "preact";
import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { usePolled } from "../../answer.ts";
import { call } from "../../api.ts";
import type { Schemas } from "../../operations.ts";
import { to } from "../../route.ts";
import { count, plain } from "../../words.ts";
import { Problem } from "../problem.tsx";
import { Name } from "./member.tsx";

const EXPLAIN = "query:capsule.explain.v1";
const POLL_EVERY_MS = 3_000;

type Explanation = Schemas["Explanation"];
type Layout = Schemas["Layout"];

/** Where the chunks of a capsule are stored. The query goes to all members, so it runs only on demand. */
export function Place({ path }: { path: string }) {
  const [isOpen, setOpen] = useState(false);
  if (!useAccess().may("members")) return null;
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Where it is stored</summary>
      {isOpen && <Explained path={path} />}
    </details>
  );
}

function Explained({ path }: { path: string }) {
  const ask = () => call(EXPLAIN, { path });
  const { value, error } = usePolled(EXPLAIN + path, ask, { everyMs: POLL_EVERY_MS, ages: true });
  if (value === null) return <Problem error={error} />;
  return (
    <>
      <Problem error={error} />
      <p>
        {layoutOf(value.layout)} {!value.is_settled && "The chunks are still being moved there. "}
        <Decider decided={value.decided} />
      </p>
      <dl class="facts">
        {value.members.map(({ member, forms }) => (
          <Fragment key={member}>
            <dt>
              <Name member={member} />
            </dt>
            <dd>{forms ? formsOf(forms) : "not responding"}</dd>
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
  if (stripe == null) return `${count(members.length, "full copy", "full copies")}.`;
  return `Shards on ${members.length} machines. Any ${stripe.data} of them are enough to rebuild the file.`;
}

function formsOf(forms: Record<string, number>): string {
  const each = Object.entries(forms).map(([form, chunks]) => `${form}: ${count(chunks, "chunk")}`);
  return plain(each.join(", "));
}
