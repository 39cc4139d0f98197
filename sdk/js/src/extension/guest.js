// The host of an extension, and the exports of its component. Imported inside a component only.

import node from "althing:extension/host@1.0.0";
import random from "wasi:random/random@0.2.12";
import { logDefect } from "../defects.js";
import { outcomeOf } from "../errors.js";
import { AlthingError } from "../page/error.js";
import { start } from "../runtime/index.js";
import { sleep } from "../runtime/sleep.js";
import { trap } from "../runtime/trap.js";
import { Client } from "./client.js";
import { begin, deliver, end, eventOf } from "./life.js";

const host = {
  call(operation, payload) {
    try {
      return node.call(operation, null, payload);
    } catch (error) {
      if (typeof error?.payload !== "string") throw error;
      throw new AlthingError(JSON.parse(error.payload).error);
    }
  },
  sleep,
};

/** Creates a client from the host's `config`, which is JSON. */
export function clientOf(config) {
  return new Client(host, JSON.parse(config));
}

/** Returns the text with which an export fails, and logs the stack of a defect. */
export function failure(error) {
  if (error instanceof AlthingError) return error.message.toWellFormed();
  logDefect(error);
  return outcomeOf(error).toWellFormed();
}

/** The exports of the component. A thrown text is the error of an export. Called once, in the build. */
export function exported(kind) {
  start({ log: node.log }, random.getRandomBytes);
  let instance;
  const init = (config) => {
    try {
      instance = begin(kind, clientOf(config));
    } catch (error) {
      throw failure(error);
    }
  };
  const onEvent = (topic, payload) => {
    try {
      return deliver(instance, eventOf(topic, payload));
    } catch (error) {
      if (error instanceof AlthingError) throw error.message.toWellFormed();
      // A job has its own attempts, and its error belongs on the job.
      if (topic === "job") throw failure(error);
      logDefect(error);
      // After an error, the event would come for ever. A defect must end the instance instead.
      return trap();
    }
  };
  const cleanup = () => {
    try {
      end(instance);
    } catch (error) {
      logDefect(error);
    }
  };
  return { start: { init }, events: { onEvent }, stop: { cleanup } };
}
