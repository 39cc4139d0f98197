// An actor has no clock and no randomness. Asking for either fails, because any answer would be the
// same for each message.

import { guardAmbient } from "../ambient.js";
import { hasHost } from "../host.js";

/** Makes clocks and random numbers throw while a call runs. Returns a function that undoes this. */
export function forbidAmbient() {
  return guardAmbient((name, source) => {
    // Libraries may ask while they load.
    if (!hasHost()) return;
    const reason =
      source === "time"
        ? "an actor has no clock; put the time into the message"
        : "an actor has no randomness; put the random value into the message";
    throw new Error(`${name}: ${reason}`);
  });
}
