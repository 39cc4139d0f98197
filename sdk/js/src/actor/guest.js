// The host of an actor, and the exports of its component. Imported inside a component only.

import node from "althing:actor/host@0.1.0";
import { start } from "../runtime/index.js";
import { trap } from "../runtime/trap.js";
import * as actors from "./actor.js";
import { forbidAmbient } from "./pure.js";

// Before the author's modules load, because a library may keep `Date.now` for later.
forbidAmbient();

const host = {
  /** The world has no levels, so each but the usual one stands before the text. */
  log: (level, text) => node.log(level === "info" ? text : `${level}: ${text}`),
  send: (id, message) => node.send(id.toWellFormed(), message),
};

// In both functions, the reason for the failure is the last line of the log already.

function orTrap(run) {
  try {
    return run();
  } catch {
    return trap();
  }
}

function verdict(check) {
  try {
    check();
    return true;
  } catch {
    return false;
  }
}

/** The exports of the component. Called once, in the build. */
export function exported(actor) {
  const schemas = actors.describe(actor);
  start(host);
  return {
    init: () => orTrap(() => actors.init(actor)),
    handle: (message, state) => orTrap(() => actors.handle(actor, message, state)),
    messageContract: (message, state) => verdict(() => actors.checkMessage(actor, message, state)),
    stateContract: (state) => verdict(() => actors.checkState(actor, state)),
    description: { describe: () => schemas },
    migration: {
      migrate: (state, fromVersion) => orTrap(() => actors.migrate(actor, state, fromVersion)),
    },
  };
}
