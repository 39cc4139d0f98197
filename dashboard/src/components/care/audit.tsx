import { useEffect, useState } from "preact/hooks";
import { useAnswer } from "../../answer.ts";
import type { AuditGrant, AuditPage, AuditRecord } from "../../care.ts";
import { useCell } from "../../cell.ts";
import { learn, names, whoIs } from "../../names.ts";
import type { Input } from "../../operations.ts";
import { to } from "../../route.ts";
import { number, plain } from "../../words.ts";
import { Problem } from "../problem.tsx";
import { Time } from "../time.tsx";

const ROWS = 15;

/** The filters of `query:audit.list.v1` that the page sets. */
type Search = Pick<Input<"query:audit.list.v1">, "path" | "before">;

export function Audit() {
  const [search, setSearch] = useState<Search>({});
  const { value, error } = useAnswer("query:audit.list.v1", {
    ...search,
    backwards: true,
    limit: ROWS,
  });
  const { before, ...newest } = search;
  const next = value?.next;
  return (
    <section aria-labelledby="audit">
      <h2 id="audit">Audit</h2>
      <PathFilter onSearch={(path) => setSearch(path === "" ? {} : { path })} />
      <Problem error={error} />
      {value?.records.length === 0 && (
        <p class="soft">{next == null ? "No changes" : "No recent changes"} found.</p>
      )}
      {value && <Records {...value} />}
      <p class="buttons">
        {before != null && (
          <button type="button" onClick={() => setSearch(newest)}>
            Newest
          </button>
        )}
        {next != null && (
          <button type="button" onClick={() => setSearch({ ...search, before: next })}>
            Older
          </button>
        )}
      </p>
    </section>
  );
}

function PathFilter({ onSearch }: { onSearch: (path: string) => void }) {
  const [path, setPath] = useState("");
  const submit = (event: Event) => {
    event.preventDefault();
    onSearch(path.trim());
  };
  return (
    <form class="filters" onSubmit={submit}>
      <input
        type="search"
        aria-label="Path"
        placeholder="A path, like /photos"
        value={path}
        onInput={(event) => setPath(event.currentTarget.value)}
      />
      <button type="submit">Find changes</button>
    </form>
  );
}

function Records({ records, grants }: AuditPage) {
  useCell(names);
  useEffect(() => learn(records.map((record) => record.key)), [records]);
  return (
    <ol class="rows">
      {records.toReversed().map((record) => (
        <li key={`${record.index}.${record.position}`} class={record.failure ? "failed" : ""}>
          <a href={to.entry(record.index)}>
            <span class="soft when">
              <Time ms={record.timestamp_us / 1_000} />
            </span>
            <span class="what">
              <b>{whoIs(record.key)}</b> {plain(record.summary)}
              <small>{plain(authority(record, grants))}</small>
            </span>
            <span class="soft number">entry {number(record.index)}</span>
          </a>
        </li>
      ))}
    </ol>
  );
}

/** The grants under which an instruction ran, or the reason for its failure. */
function authority(record: AuditRecord, known: AuditGrant[]): string {
  if (record.failure != null) return `Failed: ${record.failure}`;
  if (record.grants == null) return "This machine has no record of the grant.";
  if (record.grants.length === 0) return "No grant was required.";
  const named = record.grants.map((id) => {
    const grant = known.find((one) => one.id === id);
    return grant ? `grant ${id} (${reach(grant)})` : `grant ${id} (revoked)`;
  });
  return `Under ${named.join(", ")}`;
}

function reach({ program, method, prefix, revoked }: AuditGrant): string {
  const methods = program === "*" && method === "*" ? "everything" : `${program}/${method}`;
  return `${methods}${prefix ? ` at ${prefix}` : ""}${revoked ? ", revoked" : ""}`;
}
