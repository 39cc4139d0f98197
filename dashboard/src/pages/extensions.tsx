import { Puzzle } from "lucide-preact";
import { SETTINGS } from "../access.ts";
import { useAnswer } from "../answer.ts";
import { isDenied } from "../api.ts";
import { Allowed } from "../components/allowed.tsx";
import { Empty } from "../components/empty.tsx";
import { Offers } from "../components/extensions/offers.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { type Extension, lacksGrants, STATES } from "../extensions.ts";
import { to } from "../route.ts";
import { plain } from "../words.ts";

export function ExtensionsPage() {
  const { value, error } = useAnswer("query:extension.list.v1");
  const extensions = isDenied(error) ? undefined : value?.extensions;
  return (
    <div class="extensions">
      <Title tab="Extensions">Extensions</Title>
      <p class="lead">Extensions work on your files, with only the access that you grant them.</p>
      <Problem error={error} />
      {extensions?.length === 0 && <NoExtensions />}
      <ul class="list">
        {extensions?.map((extension) => (
          <Item key={extension.name} extension={extension} />
        ))}
      </ul>
      {extensions && <Offers extensions={extensions} />}
    </div>
  );
}

function NoExtensions() {
  return (
    <Empty icon={Puzzle} title="No extensions yet">
      <Allowed to="put" at={SETTINGS} otherwise="An owner can install one.">
        <p>Choose one below. Each asks you before it gets a grant.</p>
      </Allowed>
    </Empty>
  );
}

function Item({ extension }: { extension: Extension }) {
  const { name, state, active, staged } = extension;
  const [dot, words] = STATES[state];
  return (
    <li>
      <a href={to.extension(name)}>
        <b class={`dot ${dot}`}>{plain(name)}</b>
        <span class="soft">
          {plain((active ?? staged)?.description ?? "")}
          <br />
          <span class="attention">{concernOf(extension)}</span>
        </span>
        <span class="soft">{words}</span>
      </a>
    </li>
  );
}

function concernOf(extension: Extension): string {
  if (extension.needs_rekey) return "It has an old key.";
  if (extension.skipped > 0) return "It has skipped events.";
  if (extension.active && extension.staged) return "A new version is waiting for your approval.";
  return lacksGrants(extension) ? "It is missing grants." : "";
}
