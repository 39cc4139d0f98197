import { KeyRound } from "lucide-preact";
import { type Credential, KINDS } from "../../accounts.ts";
import { useAnswer } from "../../answer.ts";
import { plain } from "../../words.ts";
import { Command } from "../command.tsx";
import { Empty } from "../empty.tsx";
import { Problem } from "../problem.tsx";
import { CredentialForm, Opener } from "./forms.tsx";
import { Heading } from "./heading.tsx";

export function Credentials() {
  const { value, error } = useAnswer("query:credentials.list.v1");
  return (
    <section aria-labelledby="credentials">
      <h2 id="credentials">Credentials</h2>
      <Problem error={error} />
      {value?.credentials.length === 0 && <NoCredentials />}
      <ul class="list padded">
        {value?.credentials.map((credential) => (
          <Item key={credential.name} credential={credential} />
        ))}
      </ul>
      {value && <Opener label="Add a credential…" Form={CredentialForm} />}
    </section>
  );
}

function NoCredentials() {
  return (
    <Empty icon={KeyRound} title="No credentials are stored">
      <p>A credential is a password, an API key or a webhook address. Owners add them.</p>
    </Empty>
  );
}

function Item({ credential }: { credential: Credential }) {
  const { name, kind, state, user, receivers, reason, command } = credential;
  return (
    <li>
      <Heading name={name} state={state ?? undefined} />
      <small>
        {KINDS[kind]}
        {user != null && ` for ${plain(user)}`}
        {receivers && `, only for ${plain(receivers.join(", "))}`}
      </small>
      {reason != null && <p class="problem">{plain(reason)}</p>}
      {command != null && <Command>{plain(command)}</Command>}
    </li>
  );
}
