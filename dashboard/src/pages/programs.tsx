import { Braces } from "lucide-preact";
import { useState } from "preact/hooks";
import { useAnswer } from "../answer.ts";
import { Empty } from "../components/empty.tsx";
import { Install } from "../components/install.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { UndeliveredMessages } from "../components/undelivered.tsx";
import { to } from "../route.ts";
import type { Actor, Program } from "../types.ts";
import { count, number, plain } from "../words.ts";

const ACTORS_MORE = 100;

export function ProgramsPage() {
  const { value, error } = useAnswer("query:program.list.v1");
  const programs = value?.programs;
  return (
    <>
      <Title tab="Programs">Programs</Title>
      <p class="lead">What this house can do. Every machine runs the same programs.</p>
      <Problem error={error} />
      {programs?.length === 0 && <NoPrograms />}
      {programs && programs.length > 0 && (
        <>
          <ul class="list">
            {programs.map((program) => (
              <Item key={program.program} program={program} />
            ))}
          </ul>
          <UndeliveredMessages />
          <h2>Actors</h2>
          <ActorList />
        </>
      )}
    </>
  );
}

function NoPrograms() {
  return (
    <Empty icon={Braces} title="No programs yet">
      <p>Three samples show how they work: a counter, a ledger and a thermostat.</p>
      <Install names={["counter", "ledger", "thermostat"]} label="Install the samples" />
    </Empty>
  );
}

function Item({ program }: { program: Program }) {
  const { active, staged } = program;
  const image = active ?? staged;
  return (
    <li>
      <a href={to.program(program.program)}>
        <b>{plain(program.program)}</b>
        <span class="soft">{plain(image?.description ?? "")}</span>
        <span class="soft">{stateOf(program)}</span>
      </a>
    </li>
  );
}

export function stateOf({ active, staged, disabled }: Program): string {
  if (disabled) return disabled.removing ? "being removed" : "switched off";
  if (active)
    return active.version === "" ? "running" : `running, version ${plain(active.version)}`;
  return staged ? "not active yet" : "no version";
}

/** The actors of `program`, or all. */
export function ActorList({ program }: { program?: string }) {
  const [limit, setLimit] = useState(ACTORS_MORE);

  const { value, error } = useAnswer("query:actor.list.v1", { program: program ?? null, limit });
  return (
    <>
      <Problem error={error} />
      {value?.actors.length === 0 && (
        <p class="soft">None yet. An actor is an instance of a program with its own state.</p>
      )}
      <ul class="list">
        {value?.actors.map((actor) => (
          <li key={actor.actor}>
            <a href={to.actor(actor.actor)}>
              <b>{plain(actor.actor)}</b>
              <span class="soft">{program === undefined ? plain(actor.program) : ""}</span>
              <span class="soft">{lifeOf(actor)}</span>
            </a>
          </li>
        ))}
      </ul>
      {value?.more && limit < 1_000 && (
        <button type="button" onClick={() => setLimit(1_000)}>
          More actors
        </button>
      )}
    </>
  );
}

export function lifeOf({ status, step, waiting }: Actor): string {
  if (status !== "running") return status === "stopped" ? "stopped" : "being removed";
  const mail = waiting > 0 ? `, ${count(waiting, "message waiting", "messages waiting")}` : "";
  return `step ${number(step)}${mail}`;
}
