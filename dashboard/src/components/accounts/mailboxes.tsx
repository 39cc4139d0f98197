import { Mail } from "lucide-preact";
import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import type { Mailbox } from "../../accounts.ts";
import { refreshAll, useAnswer } from "../../answer.ts";
import { change, type Send } from "../../send.ts";
import { count, plain } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { Command } from "../command.tsx";
import { Empty } from "../empty.tsx";
import { Revocable } from "../people/revocable.tsx";
import { Problem } from "../problem.tsx";
import { Ago } from "../time.tsx";
import { ChangeMailbox } from "./changes.tsx";
import { MailboxForm, Opener } from "./forms.tsx";
import { Heading } from "./heading.tsx";

export function Mailboxes() {
  const { value, error } = useAnswer("query:mail.accounts.v1");
  return (
    <section aria-labelledby="mailboxes">
      <h2 id="mailboxes">Mailboxes</h2>
      <Problem error={error} />
      {value?.accounts.length === 0 && <NoMailboxes />}
      <ul class="list padded">
        {value?.accounts.map((mailbox) => (
          <Item key={mailbox.name} mailbox={mailbox} all={value.accounts} />
        ))}
      </ul>
      {value && <Opener label="Connect a mailbox…" Opened={MailboxForm} />}
    </section>
  );
}

function NoMailboxes() {
  return (
    <Empty icon={Mail} title="No mailbox is connected">
      <Allowed to="put" at="/.althing/credentials" otherwise="An owner can connect one.">
        <p>Connect one to receive receipts by email.</p>
      </Allowed>
    </Empty>
  );
}

function Item({ mailbox, all }: { mailbox: Mailbox; all: Mailbox[] }) {
  const { name, state, address, folders, path, last_mail_us, mails, too_large, trouble } = mailbox;
  const [isChanging, setChanging] = useState(false);
  const mayChange = useAccess().may("put", `/.althing/mail/${name}`);
  const credentials = useAnswer("query:credentials.list.v1").value?.credentials ?? [];
  const login = credentials.find((it) => it.name === mailbox.credential && it.kind === "password");
  const sharesLogin = all.filter((it) => it.credential === mailbox.credential).length > 1;
  // The form has stored it with the mailbox, and its name would stay taken.
  const takesLogin = login?.name === name && !sharesLogin;
  const remove = async (send: Send) => {
    // Not `send`: this item may be gone by the time of the answer.
    await change("action:mail.disconnect.v1", { account: name });
    if (takesLogin) await send("action:credentials.delete.v1", { name });
    refreshAll();
  };
  return (
    <Revocable
      words={["Remove…", "Remove it"]}
      isAllowed={mayChange}
      revoke={remove}
      warning={<p>The emails that were copied stay.{takesLogin && " Its password is deleted."}</p>}
      buttons={
        mayChange &&
        mailbox.is_followed && (
          <button type="button" aria-expanded={isChanging} onClick={() => setChanging(true)}>
            Change…
          </button>
        )
      }
      below={
        isChanging && (
          <ChangeMailbox
            mailbox={mailbox}
            login={login}
            sharesLogin={sharesLogin}
            close={() => setChanging(false)}
          />
        )
      }
    >
      <Heading name={name} state={state} />
      <p>
        {last_mail_us == null ? (
          "No email has arrived yet."
        ) : (
          <>
            The last email arrived <Ago ms={last_mail_us / 1_000} />. {count(mails, "email")} in
            total.
          </>
        )}
      </p>
      <small>
        From {plain(folders.join(", "))} at {plain(address)} to {plain(path)}
      </small>
      {too_large > 0 && (
        <p class="attention">
          Left on the server because of their size: {count(too_large, "email")}.
        </p>
      )}
      {trouble != null && <p class="problem">{plain(trouble)}</p>}
      {mailbox.command != null && <Command>{plain(mailbox.command)}</Command>}
    </Revocable>
  );
}
