// The host of an extension, and the exports of its component. Imported inside a component only.

import node from "althing:extension/host@1.0.0";
import clock from "wasi:clocks/monotonic-clock@0.2.12";
import { giveConsole } from "../console.js";
import { outcomeOf } from "../errors.js";
import { enter } from "../host.js";
import { AlthingError } from "../page/error.js";
import { Client } from "./client.js";
import { begin, deliver, end, eventOf } from "./life.js";

/** The world takes no half of a surrogate pair. */
const log = (level, text) => node.log(level, text.toWellFormed());

const host = {
  call(operation, payload) {
    try {
      return node.call(operation, null, payload);
    } catch (error) {
      if (typeof error?.payload !== "string") throw error;
      throw new AlthingError(JSON.parse(error.payload).error);
    }
  },
  sleep(ms) {
    const timer = clock.subscribeDuration(ms * 1e6);
    timer.block();
    timer[Symbol.dispose]();
  },
};

function logStack(error) {
  const lines = `${outcomeOf(error)}\n${error?.stack ?? ""}`.trim().split("\n");
  for (const line of lines) log("error", line);
}

/** The exports of the component. A thrown text is the error of an export. Called once, in the build. */
export function exported(kind) {
  giveConsole();
  enter({ log });
  let instance;
  const init = (config) => {
    try {
      instance = begin(kind, new Client(host, JSON.parse(config)));
    } catch (error) {
      if (error instanceof AlthingError) throw error.message.toWellFormed();
      logStack(error);
      throw outcomeOf(error).toWellFormed();
    }
  };
  const onEvent = (topic, payload) => {
    try {
      return deliver(instance, eventOf(topic, payload));
    } catch (error) {
      if (error instanceof AlthingError) throw error.message.toWellFormed();
      logStack(error);
      // The engine would make an error of any throw, and the event would come for ever. A defect must
      // end the instance, and a value outside of the world's `progress` does that.
      return "uncaught exception";
    }
  };
  const cleanup = () => {
    try {
      end(instance);
    } catch (error) {
      logStack(error);
    }
  };
  return { start: { init }, events: { onEvent }, stop: { cleanup } };
}
