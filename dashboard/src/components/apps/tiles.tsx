import { useAnswer } from "../../answer.ts";
import type { Output } from "../../operations.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";

export function Tiles({ apps }: Output<"query:app.list.v1">) {
  return (
    <ul class="app-tiles" aria-label="Apps">
      {apps.map(({ name, title, description, is_disabled }) => (
        <li key={name}>
          <a href={to.openApp(name)}>
            <b>{plain(title)}</b>
            {is_disabled && <small class="attention">Disabled by an owner</small>}
            {description !== "" && <small>{plain(description)}</small>}
          </a>
        </li>
      ))}
    </ul>
  );
}

/** Shows no error, because an older member lacks the operation. The Apps screen explains that. */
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
