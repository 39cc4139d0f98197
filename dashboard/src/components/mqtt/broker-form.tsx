import { useState } from "preact/hooks";
import type { Broker } from "../../mqtt.ts";
import type { Input } from "../../operations.ts";
import { useSender } from "../../send.ts";
import { Failure } from "../failure.tsx";

const CREDENTIAL = "mqtt-broker";

interface Props {
  broker?: Broker;
  revision?: string | null | undefined;
  done?: () => void;
}

/** Sets the broker. The settings of `broker` that have no field here stay. */
export function BrokerForm({ broker, revision, done }: Props) {
  const [seen] = useState(revision ?? "");
  const [typed, setTyped] = useState(broker?.address ?? "");
  const [user, setUser] = useState(broker?.user ?? "");
  const [secret, setSecret] = useState("");
  const { sending, send } = useSender();
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const address = typed.includes("://") ? typed.trim() : `mqtt://${typed.trim()}`;
    const input: Input<"action:mqtt.set.v1"> = {
      address,
      user: user.trim() || null,
      revision: seen,
    };
    if (input.user === null) input.credential = null;
    if (input.user !== null && secret !== "") {
      const credential = { name: CREDENTIAL, secret, receivers: [address], replace: true };
      if (!(await send("action:credentials.store.v1", credential))) return;
      input.credential = CREDENTIAL;
    }
    if (await send("action:mqtt.set.v1", input)) done?.();
  };
  return (
    <form class="card broker" onSubmit={submit}>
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
          placeholder={broker?.credential == null ? "" : "unchanged"}
          autocomplete="new-password"
          onInput={(event) => setSecret(event.currentTarget.value)}
        />
      </label>
      <small>
        The broker gets all readings of the house. The password goes only to the broker.
      </small>
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      <button type="submit" disabled={sending.state === "waiting"}>
        Connect
      </button>
    </form>
  );
}
