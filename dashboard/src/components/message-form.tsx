// A message to an actor: fields made from its schema, or raw JSON.

import { useErrorBoundary, useState } from "preact/hooks";
import { useAnswer } from "../answer.ts";
import { isDenied } from "../api.ts";
import { isObject, write } from "../json.ts";
import type { Schema } from "../schema.ts";
import { isRefused, type Sending, useSender } from "../send.ts";
import type { Reply } from "../types.ts";
import { number } from "../words.ts";
import { Compose, draftFor, jsonOf, ToJson } from "./compose.tsx";
import { Failure } from "./failure.tsx";
import { Problem } from "./problem.tsx";

export function MessageForm({ actor, program }: { actor: string; program: string }) {
  const { value, error } = useAnswer("query:actor.describe.v1", { program });
  // A circular schema cannot become a form, but raw JSON always works.
  const [broken] = useErrorBoundary();
  if (value === null && error === null) return null;
  const described = value?.description;
  const message = isObject(described) ? described.message : undefined;
  const schema = isObject(message) && broken === undefined ? message : null;
  const form = (
    <Send key={schema === null ? "json" : write(schema)} actor={actor} schema={schema} />
  );
  return (
    <>
      <h2>Send it a message</h2>
      <Problem error={error} />
      {isDenied(error) ? (
        // A token that cannot read the schema may still be allowed to send.
        <details>
          <summary>Write a message as JSON</summary>
          {form}
        </details>
      ) : (
        form
      )}
    </>
  );
}

function Send({ actor, schema }: { actor: string; schema: Schema | null }) {
  const [draft, setDraft] = useState(() => draftFor(schema));
  const { sending, isBusy, send, forget } = useSender<"action:actor.request.v1">();

  const submit = (event: Event) => {
    event.preventDefault();
    void send("action:actor.request.v1", { actor, message: jsonOf(draft) });
  };
  // The answer to one message says nothing about another, but an error stays visible while its message is edited.
  const choose = (event: Event) => {
    if (event.target instanceof HTMLSelectElement) forget();
  };
  if (isRefused(sending)) return <Failure sending={sending} />;
  return (
    <form class="card" onSubmit={submit} onChange={choose}>
      <Compose schema={schema} label="Message" draft={draft} onChange={setDraft} />
      <div class="buttons">
        <button type="submit" disabled={isBusy}>
          Send
        </button>
        <ToJson draft={draft} onChange={setDraft} />
      </div>
      <Answered sending={sending} />
    </form>
  );
}

function Answered({ sending }: { sending: Sending<Reply> }) {
  return (
    <div aria-live="polite">
      {sending.state === "waiting" && <p class="soft">Waiting for the actor…</p>}
      {sending.state === "done" && (
        <p>
          <b>Done.</b> That was step {number(sending.answer.step)}, and it used{" "}
          {number(sending.answer.fuel)} units of fuel.
        </p>
      )}
      <Failure sending={sending} />
    </div>
  );
}
