// The tables of a contract.

import type { Schemas } from "../operations.ts";
import { count, plain } from "../words.ts";

export function Tables({ of }: { of: Schemas["StoredTable"][] }) {
  if (of.length === 0) return null;
  return (
    <>
      <h3>Tables</h3>
      <ul class="methods">
        {of.map(({ declaration: { name, columns, key, indexes }, rows }) => (
          <li key={name}>
            <details>
              <summary>
                <b>{plain(name)}</b>
                <span class="hint">{count(rows, "row")}</span>
              </summary>
              <p>
                {columns?.map((it) => `${it.name}: ${it.type}${it.optional ? "?" : ""}`).join(", ")}
              </p>
              <p>Key: {key?.join(", ")}</p>
              {indexes?.map((index) => (
                <p key={index.name}>
                  {index.unique ? "Unique index" : "Index"} {index.name}:{" "}
                  {index.columns?.join(", ")}
                </p>
              ))}
            </details>
          </li>
        ))}
      </ul>
    </>
  );
}
