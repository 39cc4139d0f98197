import { useEffect, useState } from "preact/hooks";
import { useAnswer } from "../answer.ts";
import { useCell } from "../cell.ts";
import { Allowed } from "../components/allowed.tsx";
import { ShowJson } from "../components/json.tsx";
import { ActorLines } from "../components/log-lines.tsx";
import { MessageForm } from "../components/message-form.tsx";
import { Problem } from "../components/problem.tsx";
import { Time } from "../components/time.tsx";
import { Title } from "../components/title.tsx";
import type { Json } from "../json.ts";
import { isObject, write } from "../json.ts";
import { learn, names, whoIs } from "../names.ts";
import { to } from "../route.ts";
import type { Sender, Step } from "../types.ts";
import { number, plain } from "../words.ts";
import { lifeOf } from "./programs.tsx";

const STEPS_MORE = 20;
const STEPS_MAX = 1_000;

export function ActorPage({ id }: { id: string }) {
  const { value, error } = useAnswer("query:actor.state.v1", { actor: id });
  return (
    <>
      <p class="path">
        <a href={to.programs}>Programs</a>
        {value && <a href={to.program(value.info.program)}>{plain(value.info.program)}</a>}
      </p>
      <Title tab={plain(id)}>{plain(id)}</Title>
      <Problem error={error} />
      {value && (
        <>
          <p class="lead">
            An actor of {plain(value.info.program)}, {lifeOf(value.info)}.
          </p>
          <h2>State</h2>
          <ShowJson value={value.state ?? null} label="State" />
          {value.info.status === "running" && (
            <Allowed to="actor/request">
              <MessageForm actor={id} program={value.info.program} />
            </Allowed>
          )}
          <Steps actor={id} />
          <ActorLines actor={id} />
        </>
      )}
    </>
  );
}

function Steps({ actor }: { actor: string }) {
  useCell(names);
  const [limit, setLimit] = useState(STEPS_MORE);
  const { value, error } = useAnswer("query:actor.history.v1", { actor, descending: true, limit });
  useEffect(() => learn(value?.steps.map((step) => senderKey(step)) ?? []), [value]);
  return (
    <>
      <h2>History</h2>
      <Problem error={error} />
      <ol class="steps-list">
        {value?.steps.map((step) => (
          <StepItem key={step.step} actor={actor} step={step} />
        ))}
      </ol>
      {value?.more && limit < STEPS_MAX && (
        <button type="button" onClick={() => setLimit(Math.min(limit * 5, STEPS_MAX))}>
          Older steps
        </button>
      )}
    </>
  );
}

function senderKey(step: Step): string | null {
  return step.kind === "message" && step.from.kind === "key" ? step.from.key : null;
}

function StepItem({ actor, step }: { actor: string; step: Step }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <li class={step.failure ? "failed" : ""}>
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>
          <span class="soft when">
            <Time ms={step.timestamp_us / 1_000} />
          </span>
          <span class="what">{wordsOf(step)}</span>
          <span class="soft number">step {number(step.step)}</span>
        </summary>
        {isOpen && <StepDetails actor={actor} step={step} />}
      </details>
    </li>
  );
}

function wordsOf(step: Step): string {
  switch (step.kind) {
    case "begun":
      return "The actor was created.";
    case "message": {
      const refused = step.failure ? ", and was refused" : "";
      return plain(`${senderOf(step.from)} sent ${briefly(step.message)}${refused}`);
    }
    case "rollback":
      return `The state of step ${number(step.to)} was restored.`;
    case "migrated":
      return plain(`A new version took over from ${step.from_version || "the one before"}.`);
    default:
      return "A step of an unknown kind.";
  }
}

/** The name of a message, as enums of Rust have it, or its beginning. */
function briefly(message: Json): string {
  if (isObject(message)) {
    const [name, ...others] = Object.keys(message);
    if (name !== undefined && others.length === 0) return name;
  }
  if (typeof message === "string") return message;
  const text = write(message);
  return text.length > 60 ? `${text.slice(0, 60)}…` : text;
}

function senderOf(from: Sender): string {
  switch (from.kind) {
    case "key":
      return whoIs(from.key);
    case "actor":
      return `The actor ${from.actor}`;
    case "timer":
      return `The timer ${from.timer}`;
    case "topic":
      return `An event of ${from.program}`;
    default:
      return "Someone";
  }
}

function StepDetails({ actor, step }: { actor: string; step: Step }) {
  const { value, error } = useAnswer("query:actor.state.v1", { actor, step: step.step });
  return (
    <div class="card">
      {step.kind === "message" && (
        <>
          <h3>Message</h3>
          <ShowJson value={step.message} label="Message" />
        </>
      )}
      {step.failure && <p class="problem">{plain(step.failure.message)}</p>}
      {step.sends?.map((sent, at) => (
        <p key={at}>
          It sent a message to <a href={to.actor(sent.to)}>{plain(sent.to)}</a>.
        </p>
      ))}
      <h3>State afterwards</h3>
      <Problem error={error} />
      {value?.state !== undefined && <ShowJson value={value.state} label="State after the step" />}
      {value && value.state === undefined && (
        <p class="soft">
          The realm no longer keeps this state. <code>althing actor replay {actor}</code> computes
          it again.
        </p>
      )}
      <p class="soft">
        <a href={to.entry(step.index)}>Entry {number(step.index)}</a>, {number(step.fuel)} units of
        fuel
      </p>
    </div>
  );
}
