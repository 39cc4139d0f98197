import { FolderCog } from "lucide-preact";
import { SETTINGS } from "../access.ts";
import { useAnswer } from "../answer.ts";
import type { Publisher } from "../capsules/types.ts";
import { Allowed } from "../components/allowed.tsx";
import { Frame } from "../components/capsules/frame.tsx";
import { PolicyWords } from "../components/capsules/policy.tsx";
import { Command } from "../components/command.tsx";
import { Empty } from "../components/empty.tsx";
import { Problem } from "../components/problem.tsx";
import { to } from "../route.ts";
import { plain } from "../words.ts";

export function PoliciesPage() {
  const { value, error } = useAnswer("query:policy.list.v1");
  const trust = useAnswer("query:trust.list.v1");
  const trusted = trust.value?.publishers;
  return (
    <Frame title="Policies">
      <p class="lead">
        A policy controls how the files in a folder are stored and which transforms change them. The
        policy of the nearest folder applies.
      </p>
      <Problem error={error} />
      {value?.policies.length === 0 && <NoPolicies />}
      {value?.policies.map(({ prefix, policy }) => (
        <div key={prefix} class="card">
          <h2>
            <a href={to.capsule(prefix.replace(/\/?$/, "/"))}>{plain(prefix)}</a>
          </h2>
          <PolicyWords policy={policy} trusted={trusted} />
        </div>
      ))}
      <h2>Trusted publishers</h2>
      <Problem error={trust.error} />
      {trusted && <Publishers trusted={trusted} />}
    </Frame>
  );
}

function NoPolicies() {
  return (
    <Empty icon={FolderCog} title="No policies yet">
      <p>Files are stored compressed and encrypted, and come back unchanged when you read them.</p>
      <Allowed to="put" at={SETTINGS} otherwise="An owner can change that for a folder.">
        <p>This command sets a policy:</p>
        <Command>althing policy set /photos policy.yaml</Command>
      </Allowed>
    </Empty>
  );
}

function Publishers({ trusted }: { trusted: Publisher[] }) {
  if (trusted.length === 0) {
    return (
      <p class="soft">
        None yet. A signed transform runs only if the realm trusts its publisher. An owner adds one
        with <code>althing trust add</code>.
      </p>
    );
  }
  return (
    <ul class="methods">
      {trusted.map(({ key, name }) => (
        <li key={key}>
          <details>
            <summary>{plain(name || "An unnamed publisher")}</summary>
            <code>{plain(key)}</code>
          </details>
        </li>
      ))}
    </ul>
  );
}
