import { useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { isDenied } from "../api.ts";
import { useCell } from "../cell.ts";
import { house } from "../live.ts";
import { type Mqtt, useMqtt } from "../mqtt.ts";
import { useSender } from "../send.ts";
import { plain } from "../words.ts";
import { Allowed } from "./allowed.tsx";
import { announce } from "./announcement.tsx";
import { Command } from "./command.tsx";
import { Confirmation } from "./confirmation.tsx";
import { Failure } from "./failure.tsx";
import { useMayRepair } from "./home/upkeep.ts";
import { Announced } from "./mqtt/announced.tsx";
import { BrokerForm } from "./mqtt/broker-form.tsx";
import { RecordedInput } from "./mqtt/recorded-input.tsx";
import { TopicForm } from "./mqtt/topic-form.tsx";
import { Problem } from "./problem.tsx";
import { Time } from "./time.tsx";

/** The MQTT broker of the house, and the state of the connection. */
export function Broker() {
  const { value, error } = useMqtt();
  const mayRepair = useMayRepair();
  const access = useAccess();
  const maySetUp = ["broker", "inputs"].some((key) => access.may("put", `/.althing/mqtt/${key}`));
  // A token for the devices of one machine need not know that a broker exists.
  if (value === null && (error === null || isDenied(error))) return null;
  if (!mayRepair && !maySetUp) return value && <Absence state={value.state} />;
  return (
    <section aria-labelledby="broker">
      <h2 id="broker">MQTT</h2>
      <Problem error={error} />
      {value && (value.state === "off" ? <Off /> : <Connection value={value} />)}
    </section>
  );
}

/** Those who cannot change the broker only need to know why devices are missing or silent. */
function Absence({ state }: Pick<Mqtt, "state">) {
  if (state === "connected") return null;
  return (
    <p class="empty">
      <b>No broker is connected.</b> Plugs and lamps need one. Ask an owner to{" "}
      {state === "off" ? "set it up" : "check the connection"}.
    </p>
  );
}

function Off() {
  return (
    <div class="empty">
      <p>
        <b>No broker is connected.</b> With one, automations can switch plugs and lamps, other
        devices can send readings, and Home Assistant can find your sensors.
      </p>
      <Allowed
        to="put"
        at="/.althing/mqtt/broker"
        otherwise="An owner of the realm can connect one here."
      >
        <BrokerForm />
      </Allowed>
    </div>
  );
}

function Connection({ value }: { value: Mqtt }) {
  const { state, broker, inputs, member, since_us, trouble } = value;
  const holder = useCell(house)?.machines.find((machine) => machine.id === member);
  const [open, setOpen] = useState<"change" | "disconnect" | null>(null);
  const close = () => setOpen(null);
  return (
    <>
      {trouble && (
        <p class="problem" role="status">
          {plain(trouble.reason)}
        </p>
      )}
      {trouble && (
        <details>
          <summary>If changing the broker below does not help</summary>
          <p>{plain(trouble.remedy)}</p>
          {trouble.command && <Command>{plain(trouble.command)}</Command>}
        </details>
      )}
      <dl class="facts">
        <dt>State</dt>
        <dd>
          <b class={state === "connected" ? "dot" : "dot away"}>{state}</b>
          {since_us != null && (
            <>
              {" since "}
              <Time ms={since_us / 1_000} />
            </>
          )}
        </dd>
        <Fact name="Broker" text={broker?.address} />
        <Fact name="Machine" text={holder?.name} />
        <Fact name="Publishes under" text={broker?.topic} />
        <Inputs mqtt={value} />
      </dl>
      <div class="buttons">
        <Allowed to="put" at="/.althing/mqtt/broker">
          <button type="button" aria-expanded={open === "change"} onClick={() => setOpen("change")}>
            Change the broker…
          </button>
        </Allowed>
        <Allowed to="delete" at="/.althing/mqtt/broker">
          <button
            type="button"
            aria-expanded={open === "disconnect"}
            onClick={() => setOpen("disconnect")}
          >
            Disconnect…
          </button>
        </Allowed>
      </div>
      {open === "disconnect" && <Disconnect keep={close} />}
      {open === "change" && broker && (
        <BrokerForm broker={broker} revision={value.revision} close={close} />
      )}
      {state === "connected" && <Announced mqtt={value} />}
      <Allowed to="put" at="/.althing/mqtt/inputs">
        <TopicForm taken={Object.keys(inputs)} />
      </Allowed>
    </>
  );
}

function Disconnect({ keep }: { keep: () => void }) {
  const { sending, send, isBusy } = useSender(() => announce("The broker is disconnected."));
  return (
    <div class="card">
      <Confirmation
        confirms="Disconnect it"
        isOff={isBusy}
        confirm={() => send("action:mqtt.off.v1", {})}
        keep={keep}
      >
        <p role="alert">
          Disconnect the broker? Devices return to their safe states, and sensors fall silent. What
          is recorded stays.
        </p>
      </Confirmation>
      <Failure sending={sending} />
    </div>
  );
}

function Fact({ name, text }: { name: string; text: string | undefined }) {
  if (text === undefined) return null;
  return (
    <>
      <dt>{name}</dt>
      <dd>{plain(text)}</dd>
    </>
  );
}

function Inputs({ mqtt: { inputs, input_revisions: revisions } }: { mqtt: Mqtt }) {
  const all = Object.entries(inputs);
  if (all.length === 0) return null;
  return (
    <>
      <dt>Records</dt>
      <dd>
        {all.map(([name, input]) => (
          <RecordedInput key={name} name={name} input={input} revision={revisions?.[name] ?? ""} />
        ))}
      </dd>
    </>
  );
}
