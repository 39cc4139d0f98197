import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { SECRETS } from "../../accounts.ts";
import { nameOf } from "../../alarms.ts";
import { useAnswer } from "../../answer.ts";
import type { Input } from "../../operations.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { Failure } from "../failure.tsx";
import { Buttons, Field, imapAddress, read } from "./fields.tsx";

const STORE = "action:credentials.store.v1";
const RECEIPTS = "/receipts/";

interface Props {
  close: () => void;
}

/** A closed form is gone, and the typed secret with it. */
export function Opener({ label, Form }: { label: string; Form: typeof MailboxForm }) {
  const [isOpen, setOpen] = useState(false);
  if (isOpen) return <Form close={() => setOpen(false)} />;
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
  const { sending, send } = useSender();
  const mailboxes = useAnswer("query:mail.accounts.v1").value?.accounts;
  const [name, setName] = useState("mail");
  // After a refused mailbox, the credential of this form is there, and the next try may replace it.
  const [stored, setStored] = useState<string | null>(null);
  const account = nameOf({ name });
  const hasCredential = useHasCredential(account) && account !== stored;
  const { privateFolders } = useAccess();
  const [folder, setFolder] = useState("");
  const [place, setPlace] = useState(RECEIPTS);
  const isExposed = folder.trim().toLowerCase() === "inbox" && place === RECEIPTS;
  const isWaiting = sending.state === "waiting";
  const isTaken = !isWaiting && (hasCredential || !!mailboxes?.some((it) => it.name === account));
  const submit = async (event: SubmitEvent) => {
    const typed = read(event);
    const address = imapAddress(typed("server"));
    const login = { user: typed("user").trim(), secret: typed("secret") };
    const credential = { name: account, receivers: [address], replace: account === stored };
    if (!(await send(STORE, { ...credential, ...login }))) return;
    setStored(account);
    const folders = [folder.trim()].filter((name) => name !== "");
    const path = `${place}mail/${account}`;
    const source = { address, credential: account, folders, path, shared: typed("shared") !== "" };
    const input = { account, source, revision: "", verify: true };
    if (await send("action:mail.connect.v1", input)) close();
  };
  return (
    <form class="card" aria-label="New mailbox" onSubmit={submit}>
      <Name name={name} set={setName} isTaken={isTaken} />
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
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      <Buttons label="Connect" isOff={isWaiting || isTaken} close={close} />
    </form>
  );
}

export function CredentialForm({ close }: Props) {
  const { sending, send } = useSender();
  const [name, setName] = useState("");
  const [kind, setKind] = useState<keyof typeof SECRETS>("password");
  const isWaiting = sending.state === "waiting";
  const isTaken = useHasCredential(nameOf({ name })) && !isWaiting;
  const submit = async (event: SubmitEvent) => {
    const typed = read(event);
    const input: Input<typeof STORE> = {
      name: nameOf({ name }),
      secret: typed("secret"),
      revision: "",
    };
    if (kind !== "webhook") input.receivers = [typed("receiver").trim()];
    if (kind === "password") input.user = typed("user").trim();
    if (kind === "api-key") input.api_key = true;
    if (await send(STORE, input)) close();
  };
  return (
    <form class="card" aria-label="New credential" onSubmit={submit}>
      <Name name={name} set={setName} isTaken={isTaken} />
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
      {kind !== "webhook" && (
        <Field name="receiver" label="Only for this address" example="https://api.example.com" />
      )}
      {kind === "password" && <Field name="user" label="User" />}
      <Field name="secret" label={SECRETS[kind]} />
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      <Buttons label="Store" isOff={isWaiting || isTaken} close={close} />
    </form>
  );
}

function useHasCredential(name: string): boolean {
  const { value } = useAnswer("query:credentials.list.v1");
  return value?.credentials.some((credential) => credential.name === name) ?? false;
}

function Name(props: { name: string; set: (name: string) => void; isTaken: boolean }) {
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
      </label>
      {props.isTaken && (
        <p class="problem" role="alert">
          Another account has this name.
        </p>
      )}
    </>
  );
}
