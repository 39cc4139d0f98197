import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { formatOf, idFor, SECRETS, SERVICES, type Service } from "../../accounts.ts";
import { useAnswer } from "../../answer.ts";
import type { Input } from "../../operations.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { Form, type Typed } from "../form.tsx";
import { Field, imapAddress } from "./fields.tsx";

const STORE = "action:credentials.store.v1";
const RECEIPTS = "/receipts/";

interface Props {
  close: () => void;
}

/** A closed form is gone, and the typed secret with it. */
export function Opener({ label, Opened }: { label: string; Opened: typeof MailboxForm }) {
  const [isOpen, setOpen] = useState(false);
  if (isOpen) return <Opened close={() => setOpen(false)} />;
  return (
    <Allowed to="put" at="/.althing/credentials">
      <p class="more">
        <button type="button" onClick={() => setOpen(true)}>
          {label}
        </button>
      </p>
    </Allowed>
  );
}

export function MailboxForm({ close }: Props) {
  const sender = useSender();
  const mailboxes = useAnswer("query:mail.accounts.v1").value?.accounts ?? [];
  const [name, setName] = useState("mail");
  // After a refused mailbox, the credential of this form is there, and the next try may replace it.
  const [stored, setStored] = useState<string | null>(null);
  const taken = [
    ...useCredentialNames().filter((it) => it !== stored),
    ...mailboxes.map((it) => it.name),
  ];
  const account = idFor(name, "mail", taken);
  const { privateFolders } = useAccess();
  const [folder, setFolder] = useState("");
  const [place, setPlace] = useState(RECEIPTS);
  const isExposed = folder.trim().toLowerCase() === "inbox" && place === RECEIPTS;
  const isTaken = sender.sending.state !== "waiting" && taken.includes(account);
  const save = async (typed: Typed) => {
    const address = imapAddress(typed("server"));
    const login = { user: typed("user").trim(), secret: typed("secret") };
    const credential = { name: account, receivers: [address], replace: account === stored };
    if (!(await sender.send(STORE, { ...credential, ...login }))) return null;
    setStored(account);
    const folders = [folder.trim()].filter((name) => name !== "");
    const path = `${place}mail/${account}`;
    const source = { address, credential: account, folders, path, shared: typed("shared") !== "" };
    const input = { account, source, revision: "", verify: true };
    return sender.send("action:mail.connect.v1", input);
  };
  return (
    <Form
      label="New mailbox"
      submits="Connect"
      done="The mailbox is connected."
      sender={sender}
      save={save}
      close={close}
      isOff={isTaken}
    >
      <Name name={name} id={account} set={setName} isTaken={isTaken} />
      <Field name="server" label="IMAP server" example="imap.example.com" />
      <Field name="user" label="User" />
      <Field name="secret" label="Password" />
      <small>Many providers require an app password here.</small>
      <label class="field">
        <span>Folder to copy</span>
        <input
          value={folder}
          placeholder="Receipts"
          autocomplete="off"
          onInput={(event) => setFolder(event.currentTarget.value)}
        />
        <small>Leave it empty to see the server's folders. The mailbox is not changed.</small>
      </label>
      <label class="field">
        <span>Copy it to</span>
        <select value={place} onChange={(event) => setPlace(event.currentTarget.value)}>
          <option value={RECEIPTS}>Receipts, which the household can read</option>
          {privateFolders.map((path) => (
            <option key={path} value={path}>
              The private folder {plain(path)}
            </option>
          ))}
        </select>
      </label>
      {isExposed && (
        <label class="check">
          <input type="checkbox" name="shared" required />
          Others may read every email in this inbox
        </label>
      )}
    </Form>
  );
}

export function CredentialForm({ close }: Props) {
  const sender = useSender();
  const [name, setName] = useState("");
  const [kind, setKind] = useState<keyof typeof SECRETS>("password");
  const taken = useCredentialNames();
  const id = idFor(name, kind, taken);
  const isTaken = sender.sending.state !== "waiting" && taken.includes(id);
  const save = (typed: Typed) => {
    const input: Input<typeof STORE> = { name: id, secret: typed("secret"), revision: "" };
    if (kind === "webhook") input.format = formatOf(typed("service") as Service);
    else input.receivers = [typed("receiver").trim()];
    if (kind === "password") input.user = typed("user").trim();
    if (kind === "api-key") input.api_key = true;
    return sender.send(STORE, input);
  };
  return (
    <Form
      label="New credential"
      submits="Store"
      done="The credential is stored."
      sender={sender}
      save={save}
      close={close}
      isOff={isTaken}
    >
      <Name name={name} id={id} set={setName} isTaken={isTaken} />
      <label class="field">
        <span>Kind</span>
        <select
          value={kind}
          onChange={(event) => setKind(event.currentTarget.value as keyof typeof SECRETS)}
        >
          {Object.entries(SECRETS).map(([value, words]) => (
            <option key={value} value={value}>
              {words}
            </option>
          ))}
        </select>
      </label>
      {kind === "webhook" ? (
        <label class="field">
          <span>Service</span>
          <select name="service" required>
            <option value="">(not chosen)</option>
            {Object.entries(SERVICES).map(([value, [words]]) => (
              <option key={value} value={value}>
                {words}
              </option>
            ))}
          </select>
        </label>
      ) : (
        <Field name="receiver" label="Only for this address" example="https://api.example.com" />
      )}
      {kind === "password" && <Field name="user" label="User" />}
      <Field name="secret" label={SECRETS[kind]} />
    </Form>
  );
}

function useCredentialNames(): string[] {
  return useAnswer("query:credentials.list.v1").value?.credentials.map(({ name }) => name) ?? [];
}

function Name(props: { name: string; id: string; set: (name: string) => void; isTaken: boolean }) {
  return (
    <>
      <label class="field">
        <span>Name</span>
        <input
          required
          autocomplete="off"
          autocapitalize="off"
          value={props.name}
          onInput={(event) => props.set(event.currentTarget.value)}
        />
        {props.name !== "" && props.id !== props.name && (
          <small>It will be listed as {props.id}.</small>
        )}
      </label>
      {props.isTaken && (
        <p class="problem" role="alert">
          Another account has this name.
        </p>
      )}
    </>
  );
}
