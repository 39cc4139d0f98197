import { useEffect, useState } from "preact/hooks";
import { useAnswer } from "../../answer.ts";
import { isKind } from "../../api.ts";
import { useCell } from "../../cell.ts";
import type { Sidecar } from "../../entries.ts";
import { learn, nameOf, names } from "../../names.ts";
import { plain, size } from "../../words.ts";
import { ShowJson } from "../json.tsx";
import { Problem } from "../problem.tsx";
import { Time } from "../time.tsx";
import { Side } from "./preview.tsx";

/** The sidecars and the metadata of the entry at `path`, if it has any. */
export function Attached({ path }: { path: string }) {
  const entry = useAnswer("query:vdfs.get_entry.v1", { entry: path });
  const list = useAnswer("query:vdfs.list_sidecars.v1", { entry: path });
  const sidecars = list.value?.sidecars ?? [];
  const namespaces = Object.entries(entry.value?.metadata ?? {});
  // A capsule at a reserved path is not an entry.
  if (isKind(entry.error, "invalid")) return null;
  return (
    <>
      <Problem error={entry.error ?? list.error} />
      {sidecars.length > 0 && (
        <>
          <h2>Sidecars</h2>
          <ul class="methods">
            {sidecars.map((sidecar) => (
              <Item key={sidecar.path} sidecar={sidecar} />
            ))}
          </ul>
        </>
      )}
      {namespaces.length > 0 && (
        <>
          <h2>Metadata</h2>
          <ul class="methods">
            {namespaces.map(([name, fields]) => (
              <li key={name}>
                <details>
                  <summary>
                    <b>{plain(name)}</b>
                  </summary>
                  <ShowJson value={fields} label={plain(name)} />
                </details>
              </li>
            ))}
          </ul>
        </>
      )}
    </>
  );
}

function Item({ sidecar }: { sidecar: Sidecar }) {
  const [isOpen, setOpen] = useState(false);
  const [kind, writer = ""] = sidecar.writer.split(":");
  useCell(names);
  useEffect(() => learn(kind === "key" ? [writer] : []), [kind, writer]);
  return (
    <li>
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>
          <b>{plain(sidecar.name)}</b>
          <span class="hint">
            {size(sidecar.size)}, by{" "}
            {kind === "key" ? nameOf(writer) : `the extension ${plain(writer)}`},{" "}
            <Time ms={sidecar.modified_us / 1_000} />
          </span>
        </summary>
        {isOpen && <Content sidecar={sidecar} />}
      </details>
    </li>
  );
}

function Content({ sidecar: { path, name } }: { sidecar: Sidecar }) {
  const { value, error } = useAnswer("query:capsule.stat.v1", { path });
  if (value === null) return <Problem error={error} />;
  const { capsule } = value;
  return <Side key={capsule.revision} title={plain(name)} capsule={capsule} isRaw={false} />;
}
