// The fields for the actions of an automation.

import { useAnswer } from "../../answer.ts";
import { NO_STEP, type Step } from "../../automations/draft.ts";
import type { Offers } from "../../automations/offers.ts";
import type { Json, JsonObject } from "../../json.ts";
import {
  POSITIONS,
  type Position,
  positionWords,
  type Switch,
  switchWords,
} from "../../switches.ts";
import { plain } from "../../words.ts";
import { JsonText } from "../json-text.tsx";
import { Add, Check, Choice, type Option, Remove, Text } from "./fields.tsx";

interface Offer {
  value: string;
  words: string;
  step: Step;
}

const DEFAULT_COLOUR = "#ff8000";

/** A step that sets a known switch. */
interface Switching {
  target: Switch;
  position: Position;
}

function stepFor({ target, position }: Switching): Step {
  return { kind: "publish", input: { topic: target.topic, payload: target[position] } };
}

function switchingOf(step: Step, switches: Switch[]): Switching | null {
  if (step.kind !== "publish" || step.isTyped || step.input.retain) return null;
  for (const target of switches) {
    if (target.topic !== step.input.topic) continue;
    const position = POSITIONS.find((each) => target[each] === step.input.payload);
    if (position !== undefined) return { target, position };
  }
  return null;
}

/** The value of a switching's option in the menu. */
function optionValueOf({ target, position }: Switching): string {
  return `${target.series} ${position}`;
}

/** The steps that undo those of `steps` that set a known switch. */
export function opposites(steps: Step[], switches: Switch[]): Step[] {
  const undoing = steps
    .flatMap((step) => switchingOf(step, switches) ?? [])
    .map(({ target, position }) => stepFor({ target, position: position === "on" ? "off" : "on" }));
  return undoing.length > 0 ? undoing : [NO_STEP];
}

function offer(words: string, step: Step): Offer {
  return { value: step.kind, words, step };
}

function switchOffers({ switches, titles }: Offers): Offer[] {
  const offers: Offer[] = [];
  for (const target of switches) {
    for (const position of POSITIONS) {
      offers.push({
        value: optionValueOf({ target, position }),
        words: `switch ${switchWords(target, switches, titles)} ${positionWords(position, target)}`,
        step: stepFor({ target, position }),
      });
    }
  }
  return offers;
}

/** If no machine has a board, only the action that the rule already uses is offered. */
function boardOffers(machines: string[], current: Step): Offer[] {
  const node = machines[0] ?? "";
  const offers = [
    offer("set a fan", { kind: "fan", input: { node, speed: 1 } }),
    offer("light an LED", { kind: "led", input: { node, index: 0, colour: DEFAULT_COLOUR } }),
    offer("beep", { kind: "beep", input: { node } }),
  ];
  if (machines.length > 0) return offers;
  return offers.filter(({ step }) => step.kind === current.kind);
}

function offersOf(offers: Offers, current: Step): Offer[] {
  return [
    ...switchOffers(offers),
    offer("send a notification", { kind: "notice", input: { text: "" } }),
    ...boardOffers(offers.machines, current),
    offer("send an MQTT message", {
      kind: "publish",
      input: { topic: "", payload: "" },
      isTyped: true,
    }),
    offer("start a job", { kind: "job", input: { type: "", arguments: {} }, json: "" }),
    offer("call an operation", { kind: "other", operation: "", json: "" }),
  ];
}

interface StepsProps {
  label: string;
  steps: Step[];
  set: (steps: Step[]) => void;
  offers: Offers;
  required?: true;
}

export function Steps({ label, steps, set, offers, required }: StepsProps) {
  const isAlone = steps.length === 1;
  return (
    <>
      {steps.map((step, at) => (
        <StepFields
          key={at}
          word={at === 0 ? "then" : "and"}
          label={at === 0 ? label : `${label}, action ${at + 1}`}
          step={step}
          set={(next) => set(steps.with(at, next))}
          remove={isAlone ? null : () => set(steps.toSpliced(at, 1))}
          offers={offers}
          required={required ?? !isAlone}
        />
      ))}
      {steps.at(-1)?.kind !== "none" && (
        <Add add={() => set([...steps, NO_STEP])}>
          Add an action<span class="unseen"> to {label}</span>
        </Add>
      )}
    </>
  );
}

interface Props {
  /** The word before the choice. */
  word: string;
  /** Names the choice and the group of its fields. */
  label: string;
  step: Step;
  set: (step: Step) => void;
  offers: Offers;
  remove: (() => void) | null;
  required: boolean;
}

function StepFields({ word, label, step, set, remove, offers, required }: Props) {
  const all = offersOf(offers, step);
  const switching = switchingOf(step, offers.switches);
  const kind = step.kind === "none" ? "" : step.kind;
  const options = all.map(({ value, words }): Option => [value, words]);
  const choose = (chosen: string) => {
    const found = all.find(({ value }) => value === chosen);
    set(found?.step ?? NO_STEP);
  };
  return (
    <>
      {" "}
      <p class="clause">
        {word}
        <Choice
          wide
          label={label}
          required={required}
          value={switching ? optionValueOf(switching) : kind}
          options={[["", required ? "choose an action" : "do nothing"], ...options]}
          set={choose}
        />
        {remove && <Remove label={label} remove={remove} />}
      </p>
      {switching === null && step.kind !== "none" && (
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
        words="Retain the message on the broker"
        isOn={input.retain === true}
        set={(retain) => put({ retain })}
      />
    </>
  );
}

function Notice({ input, put }: Fields) {
  const { value } = useAnswer("query:credentials.list.v1");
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
        options={[...speeds, ["", "the speed that the plugins choose"]]}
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
          aria-label="LED number"
          value={textOf(input.index)}
          onInput={({ currentTarget: { value } }) =>
            put({ index: value === "" ? null : Number(value) })
          }
        />
        {!isReleased && (
          <input
            type="color"
            aria-label="LED colour"
            value={textOf(input.colour)}
            onInput={(event) => put({ colour: event.currentTarget.value })}
          />
        )}
      </p>
      <Check
        words="Leave it to the plugins"
        isOn={isReleased}
        set={(isOn) => put({ colour: isOn ? null : DEFAULT_COLOUR })}
      />
    </>
  );
}

function JobType({ input, put }: Fields) {
  const { value } = useAnswer("query:jobs.types.v1");
  const types = value?.types ?? [];
  const choose = (type: string) => {
    const place = types.find(({ name }) => name === type)?.place;
    put({ type, places: place ? [place] : [] });
  };
  return (
    <p class="clause">
      of type{" "}
      <Choice
        wide
        required
        label="Job type"
        value={textOf(input.type)}
        options={optionsOf(types.map(({ name }) => name))}
        set={choose}
      />
    </p>
  );
}

function Operations({ value, set }: { value: string; set: (operation: string) => void }) {
  const listed = useAnswer("query:operation.list.v1").value?.operations ?? [];
  const actions = listed.map(({ name }) => name).filter((name) => name.startsWith("action:"));
  return (
    <p class="clause">
      <Choice
        wide
        required
        label="Operation"
        value={value}
        options={optionsOf(actions)}
        set={set}
      />
    </p>
  );
}
