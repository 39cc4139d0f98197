// The host of a driver, and what its component exports. Imported inside a component only.

import buzzer from "althing:driver/buzzer@0.1.0";
import fan from "althing:driver/fan@0.1.0";
import gpio from "althing:driver/gpio@0.1.0";
import i2c from "althing:driver/i2c@0.1.0";
import leds from "althing:driver/leds@0.1.0";
import log from "althing:driver/log@0.1.0";
import sensors from "althing:driver/sensors@0.1.0";
import spi from "althing:driver/spi@0.1.0";
import system from "althing:driver/system@0.1.0";
import uart from "althing:driver/uart@0.1.0";
import random from "wasi:random/random@0.2.12";
import { logDefect } from "../defects.js";
import { start } from "../runtime/index.js";
import { trap } from "../runtime/trap.js";
import { Fault } from "./fault.js";
import { readingsOf } from "./poll.js";
import { restore, save } from "./state.js";

/** An interface of the host whose errors, which come as payloads, are faults. */
function asked(functions) {
  const wrap = ([name, call]) => [
    name,
    (...args) => {
      try {
        return call(...args);
      } catch (error) {
        if (error?.payload?.tag === undefined) throw error;
        throw new Fault(error.payload.val, error.payload.tag);
      }
    },
  ];
  return Object.fromEntries(Object.entries(functions).map(wrap));
}

const interfaces = { buzzer, fan, gpio, i2c, leds, sensors, spi, system, uart };

function given({ name, value, unit, quality, reason, timeUs }) {
  return { name, value, unit, quality: { tag: quality, val: reason }, timeUs };
}

/** Runs a call of the host. An error ends the driver, and is logged in a form that people can read. */
function logged(call) {
  try {
    return call();
  } catch (error) {
    // `althing plugins` shows the last error line, which must be the message and not a frame.
    logDefect(error, "warn");
    return trap();
  }
}

/** What the component exports. Called once, when it is built. */
export function exported(app) {
  const wrapped = Object.entries(interfaces).map(([name, functions]) => [name, asked(functions)]);
  start({ ...Object.fromEntries(wrapped), log: log.log }, random.getRandomBytes);
  return {
    driver: { poll: () => logged(() => readingsOf(app.poll).map(given)) },
    memory: {
      save: () => logged(() => save(app.state)),
      restore: (saved) => logged(() => restore(app.state, saved)),
    },
  };
}
