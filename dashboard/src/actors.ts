// Which program an actor runs. An entry of the log names the actor alone.

import { call } from "./api.ts";
import { Cell } from "./cell.ts";

const ASK_AGAIN_MS = 5_000;
const ACTORS_MAX = 1_000;

export const programOf = new Cell<ReadonlyMap<string, string>>(new Map());

let askedMs = 0;

/** Asks for the actors again if one of `actors` is not known yet: it may be new. */
export function learnActors(actors: Iterable<string>): void {
  const isKnown = [...actors].every((actor) => programOf.value.has(actor));
  if (isKnown || Date.now() - askedMs < ASK_AGAIN_MS) return;
  askedMs = Date.now();
  call("query:actor.list.v1", { limit: ACTORS_MAX }).then(
    ({ actors: known }) => {
      // An actor that is gone stays known: the log still speaks of it.
      const pairs = known.map(({ actor, program }): [string, string] => [actor, program]);
      programOf.value = new Map([...programOf.value, ...pairs]);
    },
    // The filter goes without them where the token may not see the actors.
    () => {},
  );
}

export function forgetActors(): void {
  askedMs = 0;
  programOf.value = new Map();
}
