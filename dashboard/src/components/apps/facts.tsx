import { useEffect } from "preact/hooks";
import { SETTINGS } from "../../access.ts";
import { useAnswer } from "../../answer.ts";
import { useCell } from "../../cell.ts";
import type { Extension } from "../../extensions.ts";
import { learn, nameOf, names } from "../../names.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { Command } from "../command.tsx";

/** The address of an app, and who may open it. */
export function AppFacts({ extension: { name, visitors = [] } }: { extension: Extension }) {
  const listed = useAnswer("query:app.list.v1").value?.apps.find((app) => app.name === name);
  useCell(names);
  useEffect(() => learn(visitors.map(keyIn)), [visitors]);
  return (
    <>
      <h2>Web app</h2>
      <section class="card app-facts" aria-label="Web app">
        {listed && <Command>{listed.url}</Command>}
        <p>Visitors: {["everyone with full access", ...visitors.map(visitorWords)].join(", ")}.</p>
        <Allowed to="put" at={SETTINGS}>
          <details>
            <summary>How to let someone else in</summary>
            <p>Replace NAME with the name of their token:</p>
            <Command>{`althing grant NAME app/visit --prefix ${name}/`}</Command>
          </details>
        </Allowed>
        {listed && (
          <div class="buttons">
            <a class="button" href={to.openApp(name)}>
              Open the app
            </a>
          </div>
        )}
      </section>
    </>
  );
}

function keyIn(subject: string): string | null {
  return /^key:(.+)/.exec(subject)?.[1] ?? null;
}

function visitorWords(subject: string): string {
  const key = keyIn(subject);
  if (key !== null) return nameOf(key);
  if (subject === "any") return "anyone with a token";
  return plain(subject.replace(/^role:token-/, "").replace(/^role:/, "the role "));
}
