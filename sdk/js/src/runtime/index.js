// Gives the interpreter the globals that programs and libraries expect. Imported inside a component
// only, before the author's modules: a library may keep a global that it finds while it loads.

import { enter } from "../host.js";
import { mapped, usePositions } from "../stack.js";
import { structuredClone } from "./clone.js";
import { console } from "./console.js";
import { TextDecoder, TextEncoder } from "./encoding.js";
import { watchPromises } from "./promises.js";
import { crypto, random, useRandomness } from "./random.js";

// The build puts the table in front of the bundled file.
usePositions(globalThis.althingPositions);
delete globalThis.althingPositions;

const stack = Object.getOwnPropertyDescriptor(Error.prototype, "stack");
Object.defineProperty(Error.prototype, "stack", {
  ...stack,
  get() {
    const text = stack.get.call(this);
    return typeof text === "string" ? mapped(text) : text;
  },
});

/** The built-in one counts from the build, on the clock of the machine that built. */
const builtIn = globalThis.performance;
let origin;

function originOfTime() {
  origin ??= { wallMs: Date.now(), steadyMs: builtIn.now() };
  return origin;
}

const performance = {
  now() {
    const { steadyMs } = originOfTime();
    return builtIn.now() - steadyMs;
  },
  get timeOrigin() {
    return originOfTime().wallMs;
  },
};

Math.random = random;
Object.assign(globalThis, { console, crypto, structuredClone, TextDecoder, TextEncoder });
Object.defineProperty(globalThis, "performance", { value: performance, writable: true });

/** Ends the loading of modules. From here on, calls run on `host` and draw from `randomBytes(count)`. */
export function start(host, randomBytes) {
  origin = undefined;
  useRandomness(randomBytes);
  watchPromises();
  // The worlds take no half of a surrogate pair.
  enter({ ...host, log: (level, text) => host.log(level, text.toWellFormed()) });
}
