// What the exports of `app.js` say about the program. It runs in Node.js, bundled with `app.js`.

import { isActor } from "../src/actor/actor.js";
import { kindOf } from "../src/contract.js";
import { descriptionOf } from "../src/description.js";
import { isExtension } from "../src/extension/life.js";
import { wanted } from "../src/host.js";
import { save } from "../src/plugin/state.js";
import { isTask } from "../src/task/task.js";

/** The `kind` of the program, if it has one, and the facts that decide its world. */
export function factsOf({ default: program, poll, state }) {
  const { isContract, migrates } = kindOf(program);
  if (isContract) {
    const description = descriptionOf(program);
    const { capsules: usesCapsules, full: isFull } = wanted;
    return { kind: "contract", migrates, usesCapsules, isFull, description };
  }
  if (isActor(program)) return { kind: "actor", migrates };
  if (isTask(program)) return { kind: "task" };
  if (isExtension(program)) return { kind: "extension" };
  if (typeof poll !== "function") return {};
  // A state that cannot be saved fails the build.
  if (state !== undefined) save(state);
  return { kind: "driver", hasState: state !== undefined };
}
