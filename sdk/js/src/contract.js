// A contract: its methods, and what happens when one is called.

import { logDefect } from "./defects.js";
import { ContractError, Refused, outcomeOf } from "./errors.js";
import { finished } from "./hooks.js";
import { host, runningContract, within } from "./host.js";
import { encoded, parse, stringified } from "./json.js";
import { object, oneOf, shown } from "./types.js";
import { decode } from "./utf8.js";

/** Marks the contracts of every copy of the SDK. */
const BRAND = Symbol.for("althing.Contract");
/** The start of the methods that only the contract itself may call. */
const SCHEDULED = "later/";
/** The query in which the node asks for the tables. */
const DECLARATIONS = "tables/";

class Method {
  constructor(args, run, about) {
    if (typeof run !== "function") throw new TypeError("a method wants arguments and a function");
    this.args = object(args);
    this.run = run;
    this.about = textOf(about);
  }
}

class Contract {
  [BRAND] = true;

  constructor(sides, tables, migrate, about) {
    this.sides = sides;
    this.declarations = tables.map(declarationOf);
    this.migrate = migrate;
    this.about = textOf(about);
  }
}

function declarationOf(table) {
  if (table?.declaration === undefined) throw new TypeError("tables: wants a list of what `table` makes");
  return table.declaration;
}

function textOf(about = "") {
  if (typeof about !== "string") throw new TypeError(`about: wants a text, not ${typeof about}`);
  return about;
}

/**
 * A method: its arguments by name with their types, and a function that gets them in one object.
 *
 * An unknown argument, a missing one without a default (`type.or(value)`) and one of another type
 * are refused by name. What the function returns becomes the output: a `Uint8Array` as it is,
 * anything else as JSON, fields in the order in which they were set.
 *
 * `about` tells people what the method does.
 */
export function method(args, run, about) {
  return new Method(args, run, about);
}

/**
 * A contract, to be exported as the default of `app.js`: calls, queries, and, when it takes over from
 * another version of itself, `migrate(fromVersion)`, which runs once, when it is activated. `about`
 * tells people what the contract does. `tables` lists its tables, and `scheduled` has the methods for
 * later work, which no outside caller reaches.
 */
export function contract(definition) {
  const { about, tables = [], calls = {}, queries = {}, scheduled = {}, migrate, ...others } = definition;
  const [other] = Object.keys(others);
  if (other) {
    throw new TypeError(`a contract has about, tables, calls, queries, scheduled and migrate; not ${other}`);
  }
  const sides = { apply: methods(calls), query: methods(queries), scheduled: methods(scheduled) };
  return new Contract(sides, tables, migrate, about);
}

function methods(from) {
  for (const [name, made] of Object.entries(from)) {
    if (!(made instanceof Method)) throw new TypeError(`${name}: is not made by \`method\``);
    // For stacks: a function that is an argument has no name of its own.
    if (!made.run.name) Object.defineProperty(made.run, "name", { value: name });
  }
  return new Map(Object.entries(from));
}

/** Whether this is a contract, and whether it wants to be told when it takes over. */
export function kindOf(value) {
  return { isContract: value?.[BRAND] === true, migrates: value?.migrate !== undefined };
}

/** Runs a method; whatever goes wrong is `Refused`. `args` are bytes, and so is the output. */
export function run(contract, side, name, args) {
  if (side === "query" && name === DECLARATIONS) return encoded(contract.declarations, "tables");
  return guarded(contract, () => {
    const isScheduled = side === "apply" && name.startsWith(SCHEDULED);
    const method = isScheduled ? scheduled(contract, name) : found(contract.sides[side], name);
    const reply = finished(name, () => method.run(values(method, name, args)));
    // Nobody reads the reply of a scheduled call, so it must not fail it.
    return encoded(isScheduled ? null : reply, "reply");
  });
}

/** Runs the migration; whatever goes wrong is `Refused`. */
export function migrate(contract, fromVersion) {
  guarded(contract, () => finished("migrate", () => contract.migrate(fromVersion)));
}

/**
 * The method and the JSON args for the host. They are checked now, since a mistake would otherwise
 * show only when the call is due. The host adds `added` by then.
 */
export function scheduledCall(name, args, added = {}) {
  const json = stringified(args, "args");
  try {
    found(runningContract().sides.scheduled, name).args.decode({ ...parse(json), ...added });
  } catch (error) {
    throw new TypeError(`scheduled method ${name}: ${error.message}`);
  }
  return [SCHEDULED + name, json];
}

function scheduled(contract, name) {
  if (host().caller() !== host().program()) {
    throw new ContractError(`${shown(name)}: only the contract itself schedules this`, "denied");
  }
  return found(contract.sides.scheduled, name.slice(SCHEDULED.length));
}

function found(methods, name) {
  const method = methods.get(name);
  if (method) return method;
  const there = oneOf([...methods.keys()], "there is ") || "there are none";
  throw badArguments(`unknown method \`${shown(name)}\`; ${there}`);
}

function values(method, name, args) {
  try {
    return method.args.decode(args.length === 0 ? {} : parse(decode(args)));
  } catch (error) {
    const text = error instanceof SyntaxError ? "no JSON" : error.message;
    throw badArguments(`args of ${name}: ${text}`);
  }
}

function badArguments(message) {
  return new ContractError(message).withCode("bad-arguments");
}

function guarded(contract, run) {
  try {
    return within(contract, run);
  } catch (error) {
    if (!(error instanceof ContractError)) logDefect(error);
    throw new Refused(outcomeOf(error), { cause: error });
  }
}
