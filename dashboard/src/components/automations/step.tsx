// The action of an automation, for one of its two ways.

import type { Credential } from "../../accounts.ts";
import { useAnswer } from "../../answer.ts";
import type { Step } from "../../automations/draft.ts";
import type { Offers } from "../../automations/offers.ts";
import type { Json, JsonObject } from "../../json.ts";
import { nameWords } from "../../measure.ts";
import { entityWords, type Switch } from "../../mqtt.ts";
import { plain } from "../../words.ts";
import { JsonText } from "../json-text.tsx";
import { Choice, type Option, Text } from "./fields.tsx";

interface Offer {
  value: string;
  words: string;
  step: Step;
}

const WAYS = ["on", "off"] as const;

function switching(it: Switch, way: "on" | "off"): Step {
  return { kind: "publish", input: { topic: it.topic, payload: it[way] } };
}

function switchOf(step: Step, switches: Switch[]): [Switch, "on" | "off"] | null {
  if (step.kind !== "publish" || step.isTyped || step.input.retain) return null;
  for (const it of switches.filter(({ topic }) => topic === step.input.topic)) {
    const way = WAYS.find((way) => it[way] === step.input.payload);
    if (way !== undefined) return [it, way];
  }
  return null;
}

/** The step that switches back, if `step` switches a known switch. */
export function opposite(step: Step, switches: Switch[]): Step | null {
  const found = switchOf(step, switches);
  return found && switching(found[0], found[1] === "on" ? "off" : "on");
}

function offersOf({ switches, machines: [node] }: Offers, current: Step): Offer[] {
  const offer = (words: string, step: Step): Offer => ({ value: step.kind, words, step });
  const machine = node ?? "";
  const ofBoards = [
    offer("set a fan", { kind: "fan", input: { node: machine, speed: 1 } }),
    offer("light an LED", { kind: "led", input: { node: machine, index: 0, colour: "#ff8000" } }),
    offer("beep", { kind: "beep", input: { node: machine } }),
  ];
  return [
    ...switches.flatMap((it) =>
      WAYS.map((way) => ({
        value: `${it.name} ${way}`,
        words: `switch ${switchWords(it, switches)} ${way}`,
        step: switching(it, way),
      })),
    ),
    offer("send a notice", { kind: "notice", input: { text: "" } }),
    ...ofBoards.filter(({ value }) => node !== undefined || value === current.kind),
    offer("send an MQTT message", {
      kind: "publish",
      input: { topic: "", payload: "" },
      isTyped: true,
    }),
    offer("start a job", { kind: "job", input: { type: "" }, json: "" }),
    offer("call an operation", { kind: "other", operation: "", json: "" }),
  ];
}

/** A device with one switch lends it its name. */
function switchWords({ name }: Switch, all: Switch[]): string {
  const [device = ""] = name.split("/");
  const isAlone = all.filter((it) => it.name.startsWith(`${device}/`)).length === 1;
  return isAlone ? plain(nameWords(device)) : entityWords(name);
}

interface Props {
  /** The word before the choice. */
  word: string;
  /** Names the choice and the group of its fields. */
  label: string;
  step: Step;
  set: (step: Step) => void;
  offers: Offers;
  required?: true;
}

export function StepFields({ word, label, step, set, offers, required }: Props) {
  const all = offersOf(offers, step);
  const found = switchOf(step, offers.switches);
  const kind = step.kind === "none" ? "" : step.kind;
  const options = all.map(({ value, words }): Option => [value, words]);
  return (
    <>
      <p class="clause">
        {word}
        <Choice
          wide
          label={label}
          required={required ?? false}
          value={found ? `${found[0].name} ${found[1]}` : kind}
          options={[["", required ? "choose an action" : "do nothing"], ...options]}
          set={(chosen) => set(all.find(({ value }) => value === chosen)?.step ?? { kind: "none" })}
        />
      </p>
      {!found && step.kind !== "none" && (
        <fieldset class="detail" aria-label={`${label}: details`}>
          <Details step={step} set={set} machines={offers.machines} />
        </fieldset>
      )}
    </>
  );
}

interface DetailsProps {
  step: Exclude<Step, { kind: "none" }>;
  set: (step: Step) => void;
  machines: string[];
}

interface Fields {
  input: JsonObject;
  put: (fields: JsonObject) => void;
}

function Details({ step, set, machines }: DetailsProps) {
  if (step.kind === "other") {
    return (
      <>
        <Operations value={step.operation} set={(operation) => set({ ...step, operation })} />
        <JsonText
          objectOnly
          mayBeEmpty
          placeholder="{}"
          label="Input"
          text={step.json}
          onChange={(json) => set({ ...step, json })}
        />
      </>
    );
  }
  const { input } = step;
  if (step.kind === "job") {
    return (
      <>
        <JobType input={input} put={(fields) => set({ ...step, input: { ...input, ...fields } })} />
        <JsonText
          objectOnly
          mayBeEmpty
          placeholder="{}"
          label="Arguments"
          text={step.json}
          onChange={(json) => set({ ...step, json })}
        />
      </>
    );
  }
  const put = (fields: JsonObject) =>
    set({ ...step, input: { ...input, ...fields }, isTyped: true });
  if (step.kind === "publish") return <Message input={input} put={put} />;
  if (step.kind === "notice") return <Notice input={input} put={put} />;
  return (
    <>
      <p class="clause">
        at
        <Choice
          wide
          required
          label="Machine"
          value={textOf(input.node)}
          options={optionsOf(machines)}
          set={(node) => put({ node })}
        />
      </p>
      {step.kind === "fan" && <Fan input={input} put={put} />}
      {step.kind === "led" && <Led input={input} put={put} />}
    </>
  );
}

function textOf(value: Json | undefined): string {
  return String(value ?? "");
}

function optionsOf(names: string[]): Option[] {
  return [...new Set(names)].map((name) => [name, plain(name)]);
}

function Check(props: { words: string; isOn: boolean; set: (isOn: boolean) => void }) {
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={props.isOn}
        onChange={(event) => props.set(event.currentTarget.checked)}
      />
      {props.words}
    </label>
  );
}

function Message({ input, put }: Fields) {
  return (
    <>
      <p class="clause">
        to
        <Text
          required
          label="Topic"
          placeholder="cmnd/plug/POWER"
          value={textOf(input.topic)}
          set={(topic) => put({ topic })}
        />
      </p>
      <p class="clause">
        saying
        <Text
          label="Message"
          placeholder="ON"
          value={textOf(input.payload)}
          set={(payload) => put({ payload })}
        />
      </p>
      <Check
        words="The broker retains it"
        isOn={input.retain === true}
        set={(retain) => put({ retain })}
      />
    </>
  );
}

function Notice({ input, put }: Fields) {
  const { value } = useAnswer<{ credentials: Credential[] }>("query:credentials.list.v1");
  const webhooks = value?.credentials.filter(({ kind }) => kind === "webhook") ?? [];
  return (
    <>
      <p class="clause">
        saying
        <Text required label="Text" value={textOf(input.text)} set={(text) => put({ text })} />
      </p>
      <p class="clause">
        to
        <Choice
          wide
          label="Webhook"
          required={input.mqtt !== true}
          value={textOf(input.webhook)}
          options={[["", "no webhook"], ...optionsOf(webhooks.map(({ name }) => name))]}
          set={(webhook) => put({ webhook: webhook || null })}
        />
      </p>
      <Check words="By MQTT" isOn={input.mqtt === true} set={(mqtt) => put({ mqtt })} />
    </>
  );
}

const SPEEDS = [0, 0.25, 0.5, 0.75, 1];

function Fan({ input, put }: Fields) {
  const speeds = SPEEDS.map((speed): Option => [String(speed), `${speed * 100} %`]);
  return (
    <p class="clause">
      to
      <Choice
        label="Speed"
        value={textOf(input.speed)}
        options={[...speeds, ["", "the speed of the plugins"]]}
        set={(speed) => put({ speed: speed === "" ? null : Number(speed) })}
      />
    </p>
  );
}

function Led({ input, put }: Fields) {
  const isReleased = input.colour == null;
  return (
    <>
      <p class="clause">
        number
        <input
          type="number"
          class="numeral"
          required
          min={0}
          max={255}
          aria-label="Number of the LED"
          value={textOf(input.index)}
          onInput={({ currentTarget: { value } }) =>
            put({ index: value === "" ? null : Number(value) })
          }
        />
        {!isReleased && (
          <input
            type="color"
            aria-label="Colour of the LED"
            value={textOf(input.colour)}
            onInput={(event) => put({ colour: event.currentTarget.value })}
          />
        )}
      </p>
      <Check
        words="Leave it to the plugins"
        isOn={isReleased}
        set={(isOn) => put({ colour: isOn ? null : "#ff8000" })}
      />
    </>
  );
}

function JobType({ input, put }: Fields) {
  const { value } = useAnswer<{ types: { name: string; place?: string | null }[] }>(
    "query:jobs.types.v1",
  );
  const types = value?.types ?? [];
  const choose = (type: string) => {
    const place = types.find(({ name }) => name === type)?.place;
    put({ type, places: place ? [place] : [] });
  };
  return (
    <p class="clause">
      of the type
      <Choice
        wide
        required
        label="Type of the job"
        value={textOf(input.type)}
        options={optionsOf(types.map(({ name }) => name))}
        set={choose}
      />
    </p>
  );
}

function Operations({ value, set }: { value: string; set: (operation: string) => void }) {
  const listed = useAnswer<{ operations: { name: string }[] }>("query:operation.list.v1").value;
  const actions = listed?.operations
    .map(({ name }) => name)
    .filter((it) => it.startsWith("action:"));
  return (
    <p class="clause">
      <Choice
        wide
        required
        label="Operation"
        value={value}
        options={optionsOf(actions ?? [])}
        set={set}
      />
    </p>
  );
}
