import { useState } from "preact/hooks";
import { useAnswer } from "../answer.ts";
import { isDenied } from "../api.ts";
import { Allowed } from "../components/allowed.tsx";
import { AnyMethod } from "../components/any-method.tsx";
import { UseContract } from "../components/contract.tsx";
import { Form } from "../components/form.tsx";
import { ProgramLines } from "../components/log-lines.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { to } from "../route.ts";
import { isRefused, useSender } from "../send.ts";
import { capital, count, plain, size } from "../words.ts";
import { ActorList, stateOf } from "./programs.tsx";

export function ProgramPage({ id }: { id: string }) {
  const { value, error } = useAnswer("query:program.show.v1", { program: id });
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
          <p class="soft">{capital(stateOf(value))}.</p>
          {value.held_capsules !== undefined && (
            <p class="soft">
              It holds {count(value.held_capsules, "file")}, {size(value.held_bytes ?? 0)} in total.
            </p>
          )}
        </>
      )}
      {kind === "contract" && <UseContract program={id} />}
      {kind === "placement" && (
        <p>
          It decides where files are stored, if their <a href={to.policies}>policy</a> names it.
        </p>
      )}
      {value === null && isDenied(error) && (
        // A token that cannot see programs may still be allowed to use this one.
        <details>
          <summary>Enter a method manually</summary>
          <AnyMethod program={id} />
        </details>
      )}
      {kind === "actor" && (
        <>
          <Allowed to="actor/spawn">
            <NewActor program={id} />
          </Allowed>
          <h2>Actors</h2>
          <ActorList program={id} />
        </>
      )}
      {value && <ProgramLines program={id} />}
    </>
  );
}

function NewActor({ program }: { program: string }) {
  const [id, setId] = useState("");
  const sender = useSender();
  const make = async () => {
    const actor = id.trim();
    const made = await sender.send("action:actor.spawn.v1", { actor, program });
    if (made) location.hash = to.actor(actor);
    return made;
  };
  const name = (text: string) => {
    setId(text);
    sender.forget();
  };
  return (
    <Form
      label="New actor"
      submits="Create it"
      done={null}
      sender={sender}
      save={make}
      isOff={isRefused(sender.sending)}
    >
      <label class="field">
        <span>Name of a new actor</span>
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
    </Form>
  );
}
