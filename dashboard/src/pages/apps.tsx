import { LayoutGrid } from "lucide-preact";
import { SETTINGS } from "../access.ts";
import { useAnswer } from "../answer.ts";
import { Allowed } from "../components/allowed.tsx";
import { Tiles } from "../components/apps/tiles.tsx";
import { Command } from "../components/command.tsx";
import { Empty } from "../components/empty.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import type { Output } from "../operations.ts";
import { plain } from "../words.ts";

export function AppsPage() {
  const { value, error } = useAnswer("query:app.list.v1");
  return (
    <>
      <Title tab="Apps">Apps</Title>
      <p class="lead">An app learns your name, but cannot act as you.</p>
      <Problem error={error} />
      {value && (value.apps.length > 0 ? <Tiles apps={value.apps} /> : <NoApps />)}
      {value && <Advice apps={value.apps} />}
    </>
  );
}

/** Tells owners how to make the addresses of apps work. */
function Advice({ apps }: Output<"query:app.list.v1">) {
  return (
    <Allowed to="put" at={SETTINGS}>
      {apps.map(
        ({ name, title, advice }) =>
          advice && (
            <p key={name} class="soft app-advice">
              <b>{plain(title)}:</b> {plain(advice)}
            </p>
          ),
      )}
    </Allowed>
  );
}

function NoApps() {
  return (
    <Empty icon={LayoutGrid} title="No apps yet">
      <Allowed
        to="put"
        at={SETTINGS}
        otherwise="An app appears here when an owner shares it with you."
      >
        <p>These commands create a small one and install it:</p>
        <Command>althing extension new hello --web --lang js</Command>
        <Command>althing extension install ./hello</Command>
      </Allowed>
    </Empty>
  );
}
