import { AppWindow } from "lucide-preact";
import { useAnswer } from "../../answer.ts";
import type { Output } from "../../operations.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";
import { EmblemLink } from "../emblem-link.tsx";

export function Tiles({ apps }: Output<"query:app.list.v1">) {
  return (
    <ul class="app-tiles" aria-label="Apps">
      {apps.map(({ name, title, description, is_disabled }) => (
        <li key={name}>
          <EmblemLink icon={AppWindow} href={to.openApp(name)} title={plain(title)}>
            {is_disabled && <small class="attention">Disabled by an owner</small>}
            {description !== "" && <small>{plain(description)}</small>}
          </EmblemLink>
        </li>
      ))}
    </ul>
  );
}

/** Shows no error, because the Apps screen does. */
export function HomeTiles() {
  const apps = useAnswer("query:app.list.v1").value?.apps ?? [];
  if (apps.length === 0) return null;
  return (
    <section>
      <h2>Apps</h2>
      <Tiles apps={apps} />
    </section>
  );
}
