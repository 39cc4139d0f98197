import { useAnswer } from "../answer.ts";
import { isDenied } from "../api.ts";
import { useCell } from "../cell.ts";
import { house } from "../live.ts";
import { plain } from "../words.ts";
import { Command } from "./command.tsx";
import { Problem } from "./problem.tsx";
import { Time } from "./time.tsx";

/** The output of `query:mqtt.show.v1`. */
interface Mqtt {
  state: "off" | "connecting" | "connected" | "failing";
  broker?: { address: string; topic: string };
  inputs: Record<string, { topic: string }>;
  member?: number;
  since_us?: number;
  trouble?: { reason: string; remedy: string; command?: string };
}

/** The MQTT broker of the house, and how the connection to it is. */
export function Broker() {
  const { value, error } = useAnswer<Mqtt>("query:mqtt.show.v1");
  // A token for the devices of one machine need not know that a broker exists.
  if (value === null && (error === null || isDenied(error))) return null;
  return (
    <section aria-labelledby="broker">
      <h2 id="broker">MQTT</h2>
      <Problem error={error} />
      {value && (value.state === "off" ? <Off /> : <Connection value={value} />)}
    </section>
  );
}

function Off() {
  return (
    <div class="empty">
      <p>
        <b>The house has no broker.</b> With one, Home Assistant finds each sensor, and the values
        of other devices become readings.
      </p>
      <Command>althing mqtt set mqtt://HOST</Command>
    </div>
  );
}

function Connection({ value }: { value: Mqtt }) {
  const { state, broker, inputs, member, since_us, trouble } = value;
  const holder = useCell(house)?.machines.find((machine) => machine.id === member);
  return (
    <>
      {trouble && (
        <p class="problem" role="status">
          {plain(trouble.reason)} {plain(trouble.remedy)}
        </p>
      )}
      {trouble?.command && <Command>{plain(trouble.command)}</Command>}
      <dl class="facts">
        <dt>State</dt>
        <dd>
          <b class={state === "connected" ? "dot" : "dot away"}>{state}</b>
          {since_us !== undefined && (
            <>
              {" since "}
              <Time ms={since_us / 1_000} />
            </>
          )}
        </dd>
        <Fact name="Broker" text={broker?.address} />
        <Fact name="Machine" text={holder?.name} />
        <Fact name="Publishes below" text={broker?.topic} />
        <Inputs inputs={inputs} />
      </dl>
    </>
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

function Inputs({ inputs }: Pick<Mqtt, "inputs">) {
  const all = Object.entries(inputs);
  if (all.length === 0) return null;
  return (
    <>
      <dt>Records</dt>
      <dd>
        {all.map(([name, { topic }]) => (
          <p key={name}>
            {plain(name)} <span class="soft">from {plain(topic)}</span>
          </p>
        ))}
      </dd>
    </>
  );
}
