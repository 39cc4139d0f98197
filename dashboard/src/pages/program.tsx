import { useState } from "preact/hooks";
import { useAnswer } from "../answer.ts";
import { isDenied } from "../api.ts";
import { AnyMethod } from "../components/any-method.tsx";
import { UseContract } from "../components/contract.tsx";
import { Failure } from "../components/failure.tsx";
import { LogLines } from "../components/log-lines.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { to } from "../route.ts";
import { isRefused, useSender } from "../send.ts";
import type { Actor, Program } from "../types.ts";
import { count, plain, size } from "../words.ts";
import { ActorList, stateOf } from "./programs.tsx";

export function ProgramPage({ id }: { id: string }) {
  const { value, error } = useAnswer<Program>("query:program.show.v1", { program: id });
  const kind = value?.active?.kind;
  return (
    <>
      <p class="path">
        <a href={to.programs}>Programs</a>
      </p>
      <Title tab={plain(id)}>{plain(id)}</Title>
      <Problem error={error} />
      {value && (
        <>
          <p class="lead">{plain((value.active ?? value.staged)?.description ?? "")}</p>
          <p class="soft">It {stateOf(value)}.</p>
          {value.held_capsules !== undefined && (
            <p class="soft">
              It holds {count(value.held_capsules, "capsule")}, {size(value.held_bytes ?? 0)} in
              all.
            </p>
          )}
        </>
      )}
      {kind === "contract" && <UseContract program={id} />}
      {kind === "placement" && (
        <p>
          It decides where capsules lie, if their <a href={to.policies}>policy</a> names it.
        </p>
      )}
      {value === null && isDenied(error) && (
        // Who may not see programs may still be allowed to use this one.
        <details>
          <summary>Write a method by hand</summary>
          <AnyMethod program={id} />
        </details>
      )}
      {kind === "actor" && (
        <>
          <NewActor program={id} />
          <h2>Actors</h2>
          <ActorList program={id} />
        </>
      )}
      {value && <LogLines operation="query:program.logs.v1" input={{ program: id }} />}
    </>
  );
}

function NewActor({ program }: { program: string }) {
  const [id, setId] = useState("");
  const { sending, send, forget } = useSender<Actor>();
  const make = async (event: SubmitEvent) => {
    event.preventDefault();
    const actor = id.trim();
    if (await send("action:actor.spawn.v1", { actor, program })) location.hash = to.actor(actor);
  };
  const name = (text: string) => {
    setId(text);
    forget();
  };
  return (
    <form class="card" onSubmit={make}>
      <label class="field">
        <span>A new actor, by the name of</span>
        <input
          type="text"
          required
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          placeholder="home/living"
          value={id}
          onInput={(event) => name(event.currentTarget.value)}
        />
      </label>
      <Failure sending={sending} />
      <div class="buttons">
        <button type="submit" disabled={sending.state === "waiting" || isRefused(sending)}>
          Make it
        </button>
      </div>
    </form>
  );
}
