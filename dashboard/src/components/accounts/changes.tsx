// The forms that correct a stored mailbox or credential.

import { useState } from "preact/hooks";
import { type Credential, isTyped, type Mailbox, SECRETS } from "../../accounts.ts";
import { useSender } from "../../send.ts";
import { Form, type Typed } from "../form.tsx";
import { Field, imapAddress } from "./fields.tsx";

const STORE = "action:credentials.store.v1";

interface MailboxProps {
  mailbox: Mailbox;
  /** Its login, if that is a password. */
  login: Credential | undefined;
  /** Whether another mailbox has the same login. */
  sharesLogin: boolean;
  close: () => void;
}

export function ChangeMailbox({ mailbox: current, login, sharesLogin, close }: MailboxProps) {
  // The form keeps what it was opened with, so it must not adopt a later revision.
  const [mailbox] = useState(current);
  const sender = useSender();
  const [folder, secondFolder] = mailbox.folders;
  const changeLogin = ({ name, receivers = [] }: Credential, address: string, typed: Typed) => {
    const [user, secret] = [typed("user").trim(), typed("secret")];
    // A login that is also for other servers or mailboxes stays so.
    const others = receivers.length === 1 && !sharesLogin ? [] : receivers;
    const settings = {
      user,
      receivers: address === mailbox.address ? receivers : [...others, address],
    };
    return sender.send(STORE, {
      name,
      ...settings,
      ...(secret !== "" && { secret, replace: true }),
    });
  };
  const save = async (typed: Typed) => {
    const address = login ? imapAddress(typed("server")) : mailbox.address;
    if (login && !(await changeLogin(login, address, typed))) return null;
    const folders = secondFolder === undefined ? [typed("folder").trim()] : mailbox.folders;
    const input = {
      account: mailbox.name,
      source: { address, folders },
      revision: mailbox.revision ?? null,
      verify: true,
    };
    return sender.send("action:mail.connect.v1", input);
  };
  return (
    <Form
      label={`Change ${mailbox.name}`}
      submits="Save"
      done="The mailbox is saved."
      sender={sender}
      save={save}
      close={close}
    >
      {login && (
        <>
          <Field name="server" label="IMAP server" stored={mailbox.address} />
          <Field name="user" label="User" stored={login.user ?? ""} />
          <Field name="secret" label="Password" isOptional />
          <small>Leave it empty to keep the password. Another server needs it again.</small>
        </>
      )}
      {secondFolder === undefined && (
        <Field name="folder" label="Folder to copy" stored={folder ?? ""} />
      )}
    </Form>
  );
}

export function ChangeCredential(props: { credential: Credential; close: () => void }) {
  const [{ name, kind, user, receivers, revision }] = useState(props.credential);
  const sender = useSender();
  const [receiver, secondReceiver] = receivers ?? [];
  // The node does not show all settings of the other kinds, so giving them again would lose some.
  const isLogin = kind === "password" && receiver !== undefined && secondReceiver === undefined;
  const save = async (typed: Typed) => {
    const input = {
      name,
      revision: revision ?? null,
      secret: typed("secret"),
      ...(isLogin && {
        receivers: [typed("receiver").trim()],
        user: typed("user").trim(),
        replace: true,
      }),
    };
    return sender.send(STORE, input);
  };
  return (
    <Form
      label={`Change ${name}`}
      submits="Save"
      done="The credential is saved."
      sender={sender}
      save={save}
      close={props.close}
    >
      {isLogin && <Field name="receiver" label="Only for this address" stored={receiver} />}
      {isLogin && <Field name="user" label="User" stored={user ?? ""} />}
      <Field name="secret" label={isTyped(kind) ? SECRETS[kind] : "Secret"} />
    </Form>
  );
}
