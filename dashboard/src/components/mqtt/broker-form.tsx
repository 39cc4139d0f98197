import { useState } from "preact/hooks";
import type { Broker } from "../../mqtt.ts";
import type { Input } from "../../operations.ts";
import { useSender } from "../../send.ts";
import { Form } from "../form.tsx";

const CREDENTIAL = "mqtt-broker";

interface Props {
  broker?: Broker;
  revision?: string | null | undefined;
  close?: () => void;
}

/** Sets the broker. The settings of `broker` that have no field here stay. */
export function BrokerForm({ broker, revision, close }: Props) {
  const [seen] = useState(revision ?? "");
  const [typed, setTyped] = useState(broker?.address ?? "");
  const [user, setUser] = useState(broker?.user ?? "");
  const [secret, setSecret] = useState("");
  const sender = useSender();
  const address = typed.includes("://") ? typed.trim() : `mqtt://${typed.trim()}`;
  // The node gives a stored password to no other address.
  const needsPassword =
    broker?.credential != null && user.trim() !== "" && address !== broker.address;
  const save = async () => {
    const input: Input<"action:mqtt.set.v1"> = {
      address,
      user: user.trim() || null,
      revision: seen,
    };
    if (input.user === null) input.credential = null;
    if (input.user !== null && secret !== "") {
      const credential = { name: CREDENTIAL, secret, receivers: [address], replace: true };
      if (!(await sender.send("action:credentials.store.v1", credential))) return false;
      input.credential = CREDENTIAL;
    }
    return sender.send("action:mqtt.set.v1", input);
  };
  return (
    <Form
      class="card broker"
      label="The broker"
      submits="Connect"
      done="The broker is saved."
      sender={sender}
      save={save}
      close={close}
    >
      <label class="field">
        <span>Broker address</span>
        <input
          required
          value={typed}
          placeholder="mqtt://192.168.1.20"
          inputMode="url"
          autocapitalize="off"
          spellcheck={false}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </label>
      <label class="field">
        <span>User, if the broker asks for one</span>
        <input
          value={user}
          required={secret !== ""}
          autocomplete="off"
          autocapitalize="off"
          onInput={(event) => setUser(event.currentTarget.value)}
        />
      </label>
      <label class="field">
        <span>Password</span>
        <input
          type="password"
          value={secret}
          required={needsPassword}
          placeholder={broker?.credential == null || needsPassword ? "" : "unchanged"}
          autocomplete="new-password"
          onInput={(event) => setSecret(event.currentTarget.value)}
        />
      </label>
      <small>
        The broker gets all readings of the house. The password goes only to the broker.
        {needsPassword && " Type it again for the new address."}
      </small>
    </Form>
  );
}
