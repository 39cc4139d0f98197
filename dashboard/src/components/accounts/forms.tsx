import { useState } from "preact/hooks";
import { nameOf } from "../../alarms.ts";
import { useAnswer } from "../../answer.ts";
import type { Input } from "../../operations.ts";
import { useSender } from "../../send.ts";
import { Allowed } from "../allowed.tsx";
import { Failure } from "../failure.tsx";

const STORE = "action:credentials.store.v1";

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
  const isWaiting = sending.state === "waiting";
  const isTaken = !isWaiting && (hasCredential || !!mailboxes?.some((it) => it.name === account));
  const submit = async (event: SubmitEvent) => {
    const typed = read(event);
    const server = typed("server").trim();
    const address = server.includes("://") ? server : `imaps://${server}`;
    const login = { user: typed("user").trim(), secret: typed("secret") };
    if (!(await send(STORE, { name: account, receivers: [address], ...login }))) return;
    setStored(account);
    const source = { address, credential: account };
    if (await send("action:mail.connect.v1", { account, source })) close();
  };
  return (
    <form class="card" aria-label="New mailbox" onSubmit={submit}>
      <Name name={name} set={setName} isTaken={isTaken} />
      <Field name="server" label="IMAP server" example="imap.example.com" />
      <Field name="user" label="User" />
      <Field name="secret" label="Password" />
      <small>
        Emails in the inbox are copied to /receipts/mail, and the mailbox itself is not changed.
        Many providers require an app password here.
      </small>
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      <Buttons label="Connect" isOff={isWaiting || isTaken} close={close} />
    </form>
  );
}

const SECRETS = { password: "Password", key: "API key", webhook: "Webhook address" };

export function CredentialForm({ close }: Props) {
  const { sending, send } = useSender();
  const [name, setName] = useState("");
  const [kind, setKind] = useState<keyof typeof SECRETS>("password");
  const isWaiting = sending.state === "waiting";
  const isTaken = useHasCredential(nameOf({ name })) && !isWaiting;
  const submit = async (event: SubmitEvent) => {
    const typed = read(event);
    const input: Input<typeof STORE> = { name: nameOf({ name }), secret: typed("secret") };
    if (kind !== "webhook") input.receivers = [typed("receiver").trim()];
    if (kind === "password") input.user = typed("user").trim();
    if (kind === "key") input.api_key = true;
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

/** The node would replace a credential of the same name. */
function useHasCredential(name: string): boolean {
  const { value } = useAnswer("query:credentials.list.v1");
  return value?.credentials.some((credential) => credential.name === name) ?? false;
}

/** Intercepts the submission of a form, and returns a getter for its fields. */
function read(event: SubmitEvent): (name: string) => string {
  event.preventDefault();
  const fields = new FormData(event.currentTarget as HTMLFormElement);
  return (name) => String(fields.get(name) ?? "");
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

function Field({ name, label, example }: { name: string; label: string; example?: string }) {
  const kind =
    name === "secret"
      ? ({ type: "password", autocomplete: "new-password" } as const)
      : ({ type: "text", autocomplete: "off", autocapitalize: "off" } as const);
  return (
    <label class="field">
      <span>{label}</span>
      <input name={name} placeholder={example} required {...kind} />
    </label>
  );
}

function Buttons({ label, isOff, close }: Props & { label: string; isOff: boolean }) {
  return (
    <div class="buttons">
      <button type="submit" disabled={isOff}>
        {label}
      </button>
      <button type="button" onClick={close}>
        Cancel
      </button>
    </div>
  );
}
