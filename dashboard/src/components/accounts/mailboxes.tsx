import { Mail } from "lucide-preact";
import type { Mailbox } from "../../accounts.ts";
import { useAnswer } from "../../answer.ts";
import { count, plain } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { Command } from "../command.tsx";
import { Empty } from "../empty.tsx";
import { Problem } from "../problem.tsx";
import { Ago } from "../time.tsx";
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
          <Item key={mailbox.name} mailbox={mailbox} />
        ))}
      </ul>
      {value && <Opener label="Connect a mailbox…" Form={MailboxForm} />}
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

function Item({ mailbox }: { mailbox: Mailbox }) {
  const { name, state, address, folders, path, last_mail_us, mails, too_large, trouble } = mailbox;
  return (
    <li>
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
    </li>
  );
}
