/**
 * Write drivers for Althing in JavaScript: plugins that measure, on one machine.
 *
 * A driver is an `app.js` that exports the function `poll`. The node calls it once a cycle, and takes the
 * list of readings:
 *
 *     import { Fault, Reading, i2c } from "althing/plugin";
 *
 *     export function poll() {
 *       try {
 *         const [high, low] = i2c.writeRead(0x48, [0], 2);
 *         return [new Reading("temperature", (((high << 24) >> 16) | low) / 256, "°C")];
 *       } catch (fault) {
 *         if (!(fault instanceof Fault)) throw fault;
 *         return [Reading.bad("temperature", "°C", fault)];
 *       }
 *     }
 *
 * What holds: variables last from poll to poll. What is thrown ends the driver: its stack goes to the
 * plugin's log, and the driver starts anew. `export const state = { ... }`, an object of JSON values, also
 * outlasts a reload and a restart of the node.
 *
 * What there is not: no files, no network, no timers, no promises. `Date.now()` is the machine's clock.
 *
 * The same code runs in Node, on a board that a test makes: see `althing/plugin/testing`.
 *
 * @module
 */

export * as log from "../log.js";
export { buzzer, fan, gpio, i2c, leds, sensors, spi, system, uart } from "./board.js";
export { Fault } from "./fault.js";
export { Reading } from "./reading.js";
