import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { type Alarm, useAlarms } from "../../alarms.ts";
import { useMqtt } from "../../mqtt.ts";
import { to } from "../../route.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Deliveries } from "../alarms/parts.tsx";
import { Allowed } from "../allowed.tsx";
import { Failure } from "../failure.tsx";
import { Problem } from "../problem.tsx";

/** The name of each service, and an example of its address. */
const SERVICES = {
  ntfy: ["ntfy", "https://ntfy.sh/TOPIC"],
  gotify: ["Gotify", "https://HOST/message?token=TOKEN"],
  discord: ["Discord", "https://discord.com/api/webhooks/…"],
  slack: ["Slack", "https://hooks.slack.com/services/…"],
  webhook: ["Another webhook, as JSON", "https://…"],
  mqtt: ["MQTT", ""],
} as const;

type Service = keyof typeof SERVICES;

/** The recipients of the alarm that reports problems. */
export function Notices() {
  const { value, error } = useAlarms();
  const [isAdding, setAdding] = useState(false);
  const { sending, send, forget } = useSender<"action:alarm.try.v1">();
  const alarm = value?.alarms.find(({ needs, state }) => needs && state !== "removed");
  const receivers = [...(alarm?.webhooks ?? []), ...(alarm?.mqtt ? ["MQTT"] : [])];
  const added = () => {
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
                  disabled={sending.state === "waiting"}
                  onClick={() => send("action:alarm.try.v1", { name: alarm.name })}
                >
                  Send a test
                </button>
              )}
              <button type="button" aria-expanded={isAdding} onClick={() => setAdding(!isAdding)}>
                Add a recipient…
              </button>
            </div>
          </Allowed>
          <div class="said" aria-live="polite">
            {sending.state === "done" && <Deliveries deliveries={sending.answer.deliveries} />}
            <Failure sending={sending} />
          </div>
          {isAdding && (
            <Form
              alarm={alarm}
              name={alarm?.name ?? freeName("house", value.alarms)}
              done={added}
            />
          )}
        </div>
      )}
    </section>
  );
}

function Form({ alarm, name, done }: { alarm: Alarm | undefined; name: string; done: () => void }) {
  // The address of a webhook is stored as a credential.
  const mayStore = useAccess().may("put", "/.althing/credentials");
  const services = Object.entries(SERVICES).filter(([key]) => mayStore || key === "mqtt");
  const [service, setService] = useState<Service>(mayStore ? "ntfy" : "mqtt");
  const [address, setAddress] = useState("");
  // If the alarm refuses the receiver, the next try replaces the credential and leaves no second one.
  const [stored, setStored] = useState<string | null>(null);
  const { sending, send } = useSender();
  const lacksBroker = useMqtt().value?.state === "off" && service === "mqtt";
  const store = async (kind: Exclude<Service, "mqtt">) => {
    const list = await send("query:credentials.list.v1", {});
    if (list === null) return null;
    const credential = {
      name: stored ?? freeName(kind, list.credentials),
      secret: address.trim(),
    };
    const format = kind === "webhook" ? null : kind;
    if (!(await send("action:credentials.store.v1", { ...credential, format, replace: true })))
      return null;
    setStored(credential.name);
    return credential.name;
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const webhooks = [...(alarm?.webhooks ?? [])];
    if (service !== "mqtt") {
      const webhook = await store(service);
      if (webhook === null) return;
      webhooks.push(webhook);
    }
    const receivers = service === "mqtt" ? { mqtt: true } : { webhooks };
    const revision = alarm?.revision ?? "";
    if (await send("action:alarm.set.v1", { name, needs: true, revision, ...receivers })) done();
  };
  return (
    <form onSubmit={submit}>
      <label class="field">
        <span>Service</span>
        <select
          value={service}
          onChange={(event) => setService(event.currentTarget.value as Service)}
        >
          {services.map(([key, [words]]) => (
            <option key={key} value={key}>
              {words}
            </option>
          ))}
        </select>
        {!mayStore && <small>An owner of the realm can add other services.</small>}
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
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      <div class="buttons">
        <button type="submit" disabled={sending.state === "waiting" || lacksBroker}>
          Send notifications there
        </button>
      </div>
    </form>
  );
}

/** A name that is in use would replace its alarm or its credential. */
function freeName(wish: string, taken: { name: string }[]): string {
  let name = wish;
  for (let n = 2; taken.some((it) => it.name === name); n += 1) name = `${wish}-${n}`;
  return name;
}
