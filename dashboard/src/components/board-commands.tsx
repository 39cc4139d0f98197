// Buttons for the buzzer, the fan and the LEDs of any member with a board, and of any spoke.

import { useState } from "preact/hooks";
import { useAsked } from "../answer.ts";
import { call } from "../api.ts";
import type { JsonObject } from "../json.ts";
import { useSender } from "../send.ts";
import { capital, plain } from "../words.ts";
import { Failure } from "./failure.tsx";
import { Time } from "./time.tsx";

interface Shown {
  id: number;
  node: string;
  says: string;
  state: "waiting" | "taken" | "done" | "failed" | "late" | "unknown";
  reason: string | null;
  sent_us: number | null;
}

interface Commands {
  machines: { name: string; is_spoke: boolean }[];
  commands: Shown[];
}

type Send = (kind: "beep" | "fan" | "led", input: JsonObject) => void;

const LIST = "query:command.list.v1";
const COMMANDS_SHOWN = 5;

const STATES: Record<Shown["state"], string> = {
  waiting: "waits for the machine",
  taken: "is on its way",
  done: "done",
  failed: "failed",
  late: "dropped",
  unknown: "not known",
};

/** `here` is the name of the machine that answers. Shows nothing if no machine takes commands. */
export function BoardCommands({ here }: { here: string | undefined }) {
  const { value } = useAsked(LIST, () => call<Commands>(LIST), { everyMs: 500 });
  const [chosen, setChosen] = useState<string | null>(null);
  const { sending, send } = useSender();
  const names = value?.machines.map(({ name }) => name) ?? [];
  const node = [chosen, here, names[0]].find((name) => name && names.includes(name));
  if (value === null || !node) return null;
  const sendTo: Send = (kind, input) => void send(`action:command.${kind}.v1`, { node, ...input });
  const last = value.commands.filter((command) => command.node === node).slice(0, COMMANDS_SHOWN);
  return (
    <>
      <h2>Commands</h2>
      <div class="orders">
        <label>
          <b>Machine</b>
          <select value={node} onChange={(event) => setChosen(event.currentTarget.value)}>
            {value.machines.map(({ name, is_spoke }) => (
              <option key={name} value={name}>
                {plain(name) + (is_spoke ? " (spoke)" : "")}
              </option>
            ))}
          </select>
        </label>
        <div>
          <b>Buzzer</b>
          <button type="button" onClick={() => sendTo("beep", {})}>
            Beep
          </button>
        </div>
        <Fan send={sendTo} />
        <Led send={sendTo} />
      </div>
      <Failure sending={sending} />
      <div aria-live="polite">
        {last.length > 0 && (
          <ul class="spokes" aria-label="Last commands">
            {last.map((command) => (
              <Result key={command.id} command={command} />
            ))}
          </ul>
        )}
      </div>
    </>
  );
}

function Fan({ send }: { send: Send }) {
  const [percent, setPercent] = useState("50");
  const submit = (event: Event) => {
    event.preventDefault();
    send("fan", { speed: Number(percent) / 100 });
  };
  return (
    <form onSubmit={submit}>
      <b>Fan</b>
      <Whole label="Speed of the fan in percent" max={100} value={percent} set={setPercent} />
      <span>%</span>
      <Buttons of="the fan" release={() => send("fan", { speed: null })} />
    </form>
  );
}

function Led({ send }: { send: Send }) {
  const [index, setIndex] = useState("0");
  const [colour, setColour] = useState("#ff8000");
  const submit = (event: Event) => {
    event.preventDefault();
    send("led", { index: Number(index), colour });
  };
  return (
    <form onSubmit={submit}>
      <b>LED</b>
      <Whole label="Number of the LED" max={255} value={index} set={setIndex} />
      <input
        type="color"
        aria-label="Colour of the LED"
        value={colour}
        onInput={(event) => setColour(event.currentTarget.value)}
      />
      <Buttons of="the LED" release={() => send("led", { index: Number(index), colour: null })} />
    </form>
  );
}

function Whole(props: { label: string; max: number; value: string; set: (text: string) => void }) {
  return (
    <input
      type="number"
      required
      min={0}
      max={props.max}
      aria-label={props.label}
      value={props.value}
      onInput={(event) => props.set(event.currentTarget.value)}
    />
  );
}

function Buttons({ of, release }: { of: string; release: () => void }) {
  return (
    <span class="pair">
      <button type="submit" class="second">
        Set<span class="unseen"> {of}</span>
      </button>
      <button
        type="button"
        onClick={(event) => event.currentTarget.form?.reportValidity() && release()}
      >
        Leave<span class="unseen"> {of}</span> to plugins
      </button>
    </span>
  );
}

function Result({ command: { says, state, reason, sent_us } }: { command: Shown }) {
  const isWell = reason === null;
  return (
    <li>
      <b class={isWell ? "dot" : "dot away"}>{capital(plain(says))}</b>
      <span class={isWell ? "soft" : undefined}>
        {STATES[state]}
        {sent_us !== null && (
          <>
            , sent at <Time ms={sent_us / 1_000} />
          </>
        )}
      </span>
      {reason !== null && <p class="soft">{capital(plain(reason))}</p>}
    </li>
  );
}
