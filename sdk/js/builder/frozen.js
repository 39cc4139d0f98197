// Modules load once, during the build. So a time or a random number at the top level of a module would
// be the same in each call, and after each start. The build refuses such code in the author's own files.

import { sep } from "node:path";
import { guardAmbient } from "../src/ambient.js";
import { SDK } from "./targets.js";

/** Refuses until the returned function is called. Stacks must be mapped to their sources. */
export function refuseFrozenValues(app) {
  const isAuthors = (frame) => frame.includes(app + sep) && !frame.includes(`node_modules${sep}`);
  return guardAmbient((name, source) => {
    // Libraries often read the clock or draw a number for their own use, which does no harm. But with
    // `crypto`, they make an id or a key for their caller.
    const suspects = source === "crypto" ? callers() : callers().slice(0, 1);
    if (!suspects.some(isAuthors)) return;
    throw new Error(
      `${name}: runs only once here, during the build, so each call would see the same value; ` +
        "move it from the top level of the module into a function",
    );
  });
}

/** The frames outside the SDK, up to the module that is loading. */
function callers() {
  const frames = new Error().stack.split("\n").slice(1);
  // A CommonJS module loads in a function of the bundler, below the line that imports it.
  const loader = frames.findIndex((frame) => /at __require\d* /.test(frame));
  return frames.slice(0, loader < 0 ? undefined : loader).filter((frame) => !frame.includes(SDK));
}
