import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { formatOf, SERVICES, type Service } from "../../accounts.ts";
import { type Alarm, useAlarms } from "../../alarms.ts";
import { freeId } from "../../ids.ts";
import { useMqtt } from "../../mqtt.ts";
import { to } from "../../route.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Deliveries } from "../alarms/parts.tsx";
import { Allowed } from "../allowed.tsx";
import { Failure } from "../failure.tsx";
import { Form } from "../form.tsx";
import { Problem } from "../problem.tsx";

const CHANNELS = { ...SERVICES, mqtt: ["MQTT", ""] } as const;

type Channel = keyof typeof CHANNELS;

/** The recipients of the alarm that reports problems. */
export function Notices() {
  const { value, error } = useAlarms();
  const [isAdding, setAdding] = useState(false);
  const { sending, isBusy, send, forget } = useSender<"action:alarm.try.v1">();
  const alarm = value?.alarms.find(({ needs, state }) => needs && state !== "removed");
  const receivers = [...(alarm?.webhooks ?? []), ...(alarm?.mqtt ? ["MQTT"] : [])];
  const close = () => {
    setAdding(false);
    forget();
  };
  return (
    <section aria-labelledby="notices">
      <h2 id="notices">Notifications</h2>
      <Problem error={error} />
      {value && (
        <div class="card">
          {alarm && receivers.length > 0 ? (
            <p>
              <b>When there is a problem, a notification goes to {plain(receivers.join(", "))}.</b>{" "}
              <a href={to.alarm(alarm.name)}>See or change the alarm</a>
            </p>
          ) : (
            <p>
              <b>No notifications are sent.</b> A failed backup or an offline machine shows up only
              on the home page.
            </p>
          )}
          <Allowed to="alarm">
            <div class="buttons">
              {alarm && receivers.length > 0 && (
                <button
                  type="button"
                  disabled={isBusy}
                  onClick={() => send("action:alarm.try.v1", { name: alarm.name })}
                >
                  Send a test
                </button>
              )}
              <button type="button" aria-expanded={isAdding} onClick={() => setAdding(true)}>
                Add a recipient…
              </button>
            </div>
          </Allowed>
          <div class="said" aria-live="polite">
            {sending.state === "waiting" && <p class="soft">Sending the test…</p>}
            {sending.state === "done" && <Deliveries deliveries={sending.answer.deliveries} />}
            <Failure sending={sending} />
          </div>
          {isAdding && (
            <RecipientForm
              alarm={alarm}
              name={alarm?.name ?? freeName("house", value.alarms)}
              close={close}
            />
          )}
        </div>
      )}
    </section>
  );
}

interface FormProps {
  alarm: Alarm | undefined;
  name: string;
  close: () => void;
}

function RecipientForm({ alarm, name, close }: FormProps) {
  // The address of a webhook is stored as a credential.
  const mayStore = useAccess().may("put", "/.althing/credentials");
  const services = Object.entries(CHANNELS).filter(([key]) => mayStore || key === "mqtt");
  const [service, setService] = useState<Channel>(mayStore ? "ntfy" : "mqtt");
  const [address, setAddress] = useState("");
  // If the alarm refuses the receiver, the next try replaces the credential and leaves no second one.
  const [stored, setStored] = useState<string | null>(null);
  const sender = useSender();
  const { send } = sender;
  const lacksBroker = useMqtt().value?.state === "off" && service === "mqtt";
  const store = async (kind: Service) => {
    const list = await send("query:credentials.list.v1", {});
    if (list === null) return null;
    const credential = {
      name: stored ?? freeName(kind, list.credentials),
      secret: address.trim(),
    };
    const format = formatOf(kind);
    if (!(await send("action:credentials.store.v1", { ...credential, format, replace: true })))
      return null;
    setStored(credential.name);
    return credential.name;
  };
  const save = async () => {
    const webhooks = [...(alarm?.webhooks ?? [])];
    if (service !== "mqtt") {
      const webhook = await store(service);
      if (webhook === null) return null;
      webhooks.push(webhook);
    }
    const receivers = service === "mqtt" ? { mqtt: true } : { webhooks };
    const revision = alarm?.revision ?? "";
    return send("action:alarm.set.v1", { name, needs: true, revision, ...receivers });
  };
  return (
    <Form
      class=""
      label="New recipient"
      submits="Send notifications there"
      done="The recipient is added."
      sender={sender}
      save={save}
      close={close}
      isOff={lacksBroker}
    >
      <label class="field">
        <span>Service</span>
        <select
          value={service}
          onChange={(event) => setService(event.currentTarget.value as Channel)}
        >
          {services.map(([key, [words]]) => (
            <option key={key} value={key}>
              {words}
            </option>
          ))}
        </select>
        {!mayStore && <small>An owner of the house can add other services.</small>}
      </label>
      {service !== "mqtt" && (
        <label class="field">
          <span>Address from the service</span>
          <input
            required
            type="url"
            value={address}
            placeholder={SERVICES[service][1]}
            autocomplete="off"
            onInput={(event) => setAddress(event.currentTarget.value)}
          />
          <small>The address is a secret. It is stored encrypted.</small>
        </label>
      )}
      {lacksBroker && (
        <p>
          No broker is connected yet. <a href={to.devices}>Connect one under Devices.</a>
        </p>
      )}
    </Form>
  );
}

/** A name that is in use would replace its alarm or its credential. */
function freeName(wish: string, taken: { name: string }[]): string {
  return freeId(
    wish,
    taken.map(({ name }) => name),
  );
}
