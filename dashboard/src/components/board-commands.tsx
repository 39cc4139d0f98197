// Buttons for the buzzer, the fan and the LEDs of any member with a board, and of any spoke.

import { useState } from "preact/hooks";
import { usePolled } from "../answer.ts";
import { call } from "../api.ts";
import type { Schemas } from "../operations.ts";
import type { Send } from "../send.ts";
import { useSender } from "../send.ts";
import { capital, plain } from "../words.ts";
import { Allowed } from "./allowed.tsx";
import { Failure } from "./failure.tsx";
import { Time } from "./time.tsx";

type Shown = Schemas["CommandShown"];

interface Controls {
  node: string;
  send: Send;
  isBusy: boolean;
}

const LIST = "query:command.list.v1";
const COMMANDS_SHOWN = 5;

const STATES: Record<Shown["state"], string> = {
  waiting: "waiting for the machine",
  taken: "on its way",
  done: "done",
  failed: "failed",
  late: "dropped",
  replaced: "replaced by a newer command",
  unknown: "unknown",
};

/** `here` is the name of the machine that answers. Shows nothing if no machine takes commands. */
export function BoardCommands({ here }: { here: string | undefined }) {
  const { value } = usePolled(LIST, () => call(LIST), { everyMs: 500 });
  const [chosen, setChosen] = useState<string | null>(null);
  const { sending, send, isBusy } = useSender();
  const names = value?.machines.map(({ name }) => name) ?? [];
  const node = [chosen, here, names[0]].find((name) => name && names.includes(name));
  if (value === null || !node) return null;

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
        <Allowed to="put" at={`/commands/${node}`}>
          <div>
            <b>Buzzer</b>
            <button
              type="button"
              disabled={isBusy}
              onClick={() => send("action:command.beep.v1", { node })}
            >
              Beep
            </button>
          </div>
          <Fan node={node} send={send} isBusy={isBusy} />
          <Led node={node} send={send} isBusy={isBusy} />
        </Allowed>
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

function Fan({ node, send, isBusy }: Controls) {
  const [percent, setPercent] = useState("50");
  const submit = (event: Event) => {
    event.preventDefault();
    void send("action:command.fan.v1", { node, speed: Number(percent) / 100 });
  };
  return (
    <form onSubmit={submit}>
      <b>Fan</b>
      <Whole label="Fan speed in percent" max={100} value={percent} set={setPercent} />
      <span>%</span>
      <Buttons
        of="the fan"
        isBusy={isBusy}
        release={() => send("action:command.fan.v1", { node, speed: null })}
      />
    </form>
  );
}

function Led({ node, send, isBusy }: Controls) {
  const [index, setIndex] = useState("0");
  const [colour, setColour] = useState("#ff8000");
  const submit = (event: Event) => {
    event.preventDefault();
    void send("action:command.led.v1", { node, index: Number(index), colour });
  };
  return (
    <form onSubmit={submit}>
      <b>LED</b>
      <Whole label="LED number" max={255} value={index} set={setIndex} />
      <input
        type="color"
        aria-label="LED colour"
        value={colour}
        onInput={(event) => setColour(event.currentTarget.value)}
      />
      <Buttons
        of="the LED"
        isBusy={isBusy}
        release={() => send("action:command.led.v1", { node, index: Number(index), colour: null })}
      />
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

function Buttons({ of, isBusy, release }: { of: string; isBusy: boolean; release: () => void }) {
  return (
    <span class="pair">
      <button type="submit" class="second" disabled={isBusy}>
        Set<span class="unseen"> {of}</span>
      </button>
      <button
        type="button"
        disabled={isBusy}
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
