// The host of a guest, and what the component exports. Imported inside a component only.

import context from "althing:contract/context@0.1.0";
import crypto from "althing:contract/crypto@0.1.0";
import db from "althing:contract/db@0.1.0";
import events from "althing:contract/events@0.1.0";
import log from "althing:contract/log@0.1.0";
import programs from "althing:contract/programs@0.1.0";
import random from "wasi:random/random@0.2.12";
import * as contracts from "./contract.js";
import { ContractError, Refused } from "./errors.js";
import { stringified } from "./json.js";
import { start } from "./runtime/index.js";

/** A function of the host whose error, which comes as a payload, becomes a `ContractError`. */
export function asked(call) {
  return (...args) => {
    try {
      return call(...args);
    } catch (error) {
      // Without a payload, the arguments did not fit the interface.
      if (error.payload === undefined) throw error;
      const { message, kind } = error.payload;
      throw new ContractError(message, kind).withCode(kind);
    }
  };
}

const guest = {
  dbGet: asked(db.get),
  dbPut: asked(db.put),
  dbDelete: asked(db.delete),
  dbScan: asked(db.scan),
  dbDeletePrefix: asked(db.deletePrefix),
  caller: () => context.caller().val,
  author: context.author,
  index: context.index,
  timestampUs: context.timestampUs,
  seed: context.seed,
  program: context.program,
  emit: asked(events.emit),
  log: log.log,
  hash: crypto.hash,
  verifySignature: crypto.verifySignature,
  programsCall: asked(programs.call),
  programsQuery: asked(programs.query),
};

/** A refusal's code and data follow its message, as `wit/contract/world.wit` says. */
function textOf({ message, cause }) {
  if (!(cause instanceof ContractError)) return message;
  const { code, data } = cause.refusal;
  return `${message}\0${code}\0${stringified(data, "data")}`;
}

function answered(run) {
  try {
    return run();
  } catch (error) {
    // What the world calls an error is a text that is thrown.
    throw (error instanceof Refused ? textOf(error) : String(error)).toWellFormed();
  }
}

/** The functions that the component exports. Called once, when it is built. */
export function exported(contract, optional) {
  start({ ...guest, ...optional }, random.getRandomBytes);
  return {
    apply: (method, args) => answered(() => contracts.run(contract, "apply", method, args)),
    query: (method, args) => answered(() => contracts.run(contract, "query", method, args)),
    migration: {
      migrate: (fromVersion) => answered(() => contracts.migrate(contract, fromVersion)),
    },
  };
}
