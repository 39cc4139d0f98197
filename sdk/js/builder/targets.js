// What each kind of program becomes: its world, and the module that exports what the world wants.

import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { STAND_IN } from "./init.js";

/** The folder of the SDK. */
export const SDK = fileURLToPath(new URL("..", import.meta.url));

const CLOCK = "import wasi:clocks/monotonic-clock@0.2.12;";
/** A component with this import can trap: see `trap.js`. */
export const EXIT = "import wasi:cli/exit@0.2.12;";
const RANDOM = "import wasi:random/random@0.2.12;";

/** The path of a module of the SDK, as a string literal. */
export function sdkModule(name) {
  return JSON.stringify(join(SDK, "src", name));
}

/**
 * The target for `facts`, as `examine` gives them:
 *
 * - `folder` of `wit`, the `world` in it, and `additions` to that world
 * - `entry`, the text of the main module. It imports the guest first, which sets up the globals
 * - `exportsInit`, if the world has an export of that name
 */
export function targetOf(facts) {
  const target = { contract, actor, task, extension, driver }[facts.kind];
  if (target !== undefined) return facts.formatsDates ? withZones(target(facts)) : target(facts);
  throw new Error(
    "app.js: exports no program; write `export default contract({ ... })`, the same with `actor` " +
      "or `task`, `export default class extends Extension`, or `export function poll()` in a driver",
  );
}

/** Whether bundled code may pass a `timeZone` to `Date`. Other programs do not carry the zone table. */
export function formatsDates(code) {
  return /toLocale(Date|Time)?String|timeZone/.test(code);
}

function withZones(target) {
  return { ...target, entry: `import ${sdkModule("runtime/dates.js")}; ${target.entry}` };
}

function entry(guest, exports, program = "app.default") {
  return `import { exported } from ${sdkModule(guest)};
    import * as app from "./app.js";
    export const { ${exports} } = exported(${program});`;
}

function contract({ migrates, usesCapsules, isFull }) {
  const exports = migrates ? "apply, query, migration" : "apply, query";
  // A realm refuses the imports of a later semantics, so only a contract that uses them gets them.
  let [variant, optional] = ["", "const optional = {};"];
  if (isFull) {
    [variant, optional] = ["full-", `import { optional } from ${sdkModule("full-guest.js")};`];
  } else if (usesCapsules) {
    [variant, optional] = ["capsule-", `import * as optional from ${sdkModule("capsule-guest.js")};`];
  }
  return {
    folder: "contract",
    world: `${migrates ? "migrating-" : ""}${variant}contract`,
    additions: [RANDOM],
    entry: `${optional} ${entry("guest.js", exports, "app.default, optional")}`,
  };
}

function actor({ migrates }) {
  const exports = `init: ${STAND_IN}, handle, messageContract, stateContract, description`;
  return {
    folder: "actor",
    world: migrates ? "migrating-actor" : "described-actor",
    additions: [EXIT],
    entry: entry("actor/guest.js", migrates ? `${exports}, migration` : exports),
    exportsInit: true,
  };
}

function task() {
  return {
    folder: "task",
    world: "task",
    additions: [CLOCK, RANDOM],
    entry: entry("task/guest.js", "work"),
  };
}

function extension({ servesHttp }) {
  return {
    folder: "extension",
    world: servesHttp ? "app" : "extension",
    additions: [CLOCK, EXIT, RANDOM],
    entry: servesHttp
      ? entry("extension/app-guest.js", "start, events, stop, requests")
      : entry("extension/guest.js", "start, events, stop"),
  };
}

function driver({ hasState }) {
  return {
    folder: "driver",
    world: "driver-plugin",
    additions: hasState ? [EXIT, RANDOM, "export memory;"] : [EXIT, RANDOM],
    entry: entry("plugin/guest.js", hasState ? "driver, memory" : "driver", "app"),
  };
}
