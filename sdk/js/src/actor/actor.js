// An actor: its definition, and what happens when the host calls one of its functions.

import { logDefect } from "../defects.js";
import { ContractError, outcomeOf, Refused } from "../errors.js";
import { finished } from "../hooks.js";
import { host } from "../host.js";
import { inspect } from "../inspect.js";
import { parse, stringified } from "../json.js";
import { any, Mismatch, schemaOf } from "../types.js";

const TYPES = ["message", "state"];
const REQUIRED = ["init", "handle"];
const OPTIONAL = ["messageContract", "stateContract", "migrate"];

class Actor {
  constructor(definition) {
    Object.assign(this, definition);
    this.message ??= any;
    this.state ??= any;
  }
}

/** An actor, to be exported as the default of `app.js`. */
export function actor(definition) {
  const known = [...TYPES, ...REQUIRED, ...OPTIONAL];
  const other = Object.keys(definition).find((name) => !known.includes(name));
  if (other) throw new TypeError(`actor: unknown field \`${other}\`; use ${known.join(", ")}`);

  const made = new Actor(definition);
  for (const name of TYPES) {
    if (typeof made[name].decode === "function") continue;
    throw new TypeError(`actor: \`${name}\` must be a type, such as \`object({ count: u32 })\``);
  }
  for (const name of [...REQUIRED, ...OPTIONAL.filter((name) => made[name] !== undefined)]) {
    if (typeof made[name] === "function") continue;
    throw new TypeError(`actor: \`${name}\` must be a function`);
  }
  return made;
}

/** Whether `actor` has made this value. */
export function isActor(value) {
  return value instanceof Actor;
}

/** Sends a message to the actor `id`, once `handle` has returned and its state is stored. */
export function send(id, message) {
  if (typeof id !== "string" || message === undefined) {
    throw new TypeError("send: needs the id of an actor, and a message");
  }
  host().send(id, stringified(message, `message to ${id}`, true));
}

/** The schemas of messages and states, as JSON. */
export function describe({ message, state }) {
  return stringified({ message: schemaOf(message), state: schemaOf(state) }, "description");
}

// The functions below take and give JSON texts. Whatever goes wrong in them is `Refused`.

/** The first state. */
export function init(actor) {
  return guarded(() => stateFrom("init", () => actor.init()));
}

/** The state after `message`. */
export function handle(actor, message, state) {
  const run = () => actor.handle(read(actor.message, message), read(actor.state, state));
  return guarded(() => stateFrom("handle", run));
}

/** The state of another version, as this version wants it. The old state need not fit the type. */
export function migrate(actor, state, fromVersion) {
  return guarded(() => stateFrom("migrate", () => actor.migrate(parse(state), fromVersion)));
}

/** Throws unless an actor in `state` takes `message`. */
export function checkMessage(actor, message, state) {
  guarded(() => {
    const value = read(actor.message, message);
    ask("messageContract", () => actor.messageContract?.(value, read(actor.state, state)));
  });
}

/** Throws unless `state` is allowed. */
export function checkState(actor, state) {
  guarded(() => {
    const value = read(actor.state, state);
    ask("stateContract", () => actor.stateContract?.(value));
  });
}

function read(type, json) {
  try {
    return type.decode(parse(json));
  } catch (error) {
    throw error instanceof Mismatch ? new ContractError(error.message) : error;
  }
}

function stateFrom(hook, run) {
  const state = finished(hook, run);
  if (state === undefined) {
    throw new ContractError(`${hook}: returned nothing; end it with \`return state\``);
  }
  return stringified(state, "state", true);
}

function ask(hook, run) {
  const answer = finished(hook, run);
  if (answer === true || answer === undefined) return;
  if (answer === false) throw new ContractError(`${hook} returned false`);
  throw new ContractError(`${hook}: returned ${inspect(answer)}; return true, false or nothing`);
}

function guarded(run) {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof ContractError)) logDefect(error);
    // A realm makes the last logged line a part of its error.
    const outcome = outcomeOf(error);
    host().log("info", outcome);
    throw new Refused(outcome, { cause: error });
  }
}
