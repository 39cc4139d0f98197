import { KeyRound } from "lucide-preact";
import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { type Credential, isTyped, KINDS } from "../../accounts.ts";
import { useAnswer } from "../../answer.ts";
import { plain } from "../../words.ts";
import { Command } from "../command.tsx";
import { Empty } from "../empty.tsx";
import { Revocable } from "../people/revocable.tsx";
import { Problem } from "../problem.tsx";
import { ChangeCredential } from "./changes.tsx";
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
      {value && <Opener label="Add a credential…" Opened={CredentialForm} />}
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
  const [isChanging, setChanging] = useState(false);
  const access = useAccess();
  const key = `/.althing/credentials/${name}`;
  const mailboxes = useAnswer("query:mail.accounts.v1").value?.accounts ?? [];
  const users = mailboxes.filter((it) => it.is_followed && it.credential === name);
  return (
    <Revocable
      words={["Remove…", "Remove it"]}
      isAllowed={access.may("delete", key)}
      revoke={(send) => send("action:credentials.delete.v1", { name })}
      warning={
        <p>
          Whatever logs in with it stops working
          {users.length > 0 &&
            `, such as the mailbox ${plain(users.map((it) => it.name).join(", "))}`}
          .
        </p>
      }
      buttons={
        isTyped(kind) &&
        access.may("put", key) && (
          <button type="button" aria-expanded={isChanging} onClick={() => setChanging(true)}>
            Change…
          </button>
        )
      }
      below={
        isChanging && <ChangeCredential credential={credential} close={() => setChanging(false)} />
      }
    >
      <Heading name={name} state={state ?? undefined} />
      <small>
        {KINDS[kind]}
        {user != null && ` for ${plain(user)}`}
        {receivers && `, only for ${plain(receivers.join(", "))}`}
      </small>
      {reason != null && <p class="problem">{plain(reason)}</p>}
      {command != null && <Command>{plain(command)}</Command>}
    </Revocable>
  );
}
