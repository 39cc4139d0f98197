// What is known of the receiver, from poll to poll.

import { Fault, Reading, uart } from "althing/plugin";
import { Sentences, position } from "./nmea.js";

const BAUD = 9600;
/** More than arrives in a minute. */
const READ_BYTES_MAX = 64 * 1024;
/** A receiver speaks once a second. After this time without a position, it has none. */
const SILENCE_MS = 3_000;

/** What is measured besides the number of satellites. */
const PLACE = { latitude: "°", longitude: "°", altitude: "m" };
const SATELLITES = "satellites";

/** Kinds of fix that are no measurement, by their numbers in NMEA 0183. */
const ESTIMATES = {
  6: "the receiver lost the satellites and estimates where it is",
  7: "somebody told the receiver where it is",
  8: "the receiver simulates where it is",
};

export class Receiver {
  #clock;
  #isSet = false;
  #sentences = new Sentences();
  /** The last position, and when it came. */
  #last = null;
  #cameMs = -Infinity;

  constructor(clock = Date.now) {
    this.#clock = clock;
  }

  poll() {
    try {
      const why = this.#listen();
      // A clock that is set back makes it no younger.
      const isNew = Math.abs(this.#clock() - this.#cameMs) <= SILENCE_MS;
      return isNew ? readings(this.#last) : none(why);
    } catch (fault) {
      if (!(fault instanceof Fault)) throw fault;
      this.#isSet = false;
      return none(fault);
    }
  }

  /** Takes what has arrived. Why there is no position in it, if there is none. */
  #listen() {
    if (!this.#isSet) uart.setBaud(BAUD);
    this.#isSet = true;
    const bytes = uart.read(READ_BYTES_MAX);
    const sentences = this.#sentences.take(bytes);
    const last = sentences.findLast((fields) => fields?.[0].endsWith("GGA"));
    if (last) {
      this.#last = position(last);
      this.#cameMs = this.#clock();
    }
    if (bytes.length === 0) return "the receiver is silent";
    if (sentences.includes(null)) return "the checksums of the receiver are wrong";
    return `the receiver sends no position in NMEA 0183 at ${BAUD} baud`;
  }
}

function readings(position) {
  const place = Object.entries(PLACE).map(([name, unit]) => {
    const value = position[name];
    const estimate = ESTIMATES[position.fix];
    if (position.fix === 0) {
      return Reading.bad(name, unit, "the receiver has no fix: it has to see the sky");
    }
    if (value === null) return Reading.bad(name, unit, "the receiver does not tell it");
    if (estimate) return Reading.uncertain(name, value, unit, estimate);
    return new Reading(name, value, unit);
  });
  return [...place, new Reading(SATELLITES, position.satellites)];
}

/** No value at all, for this reason. */
function none(why) {
  const place = Object.entries(PLACE).map(([name, unit]) => Reading.bad(name, unit, why));
  return [...place, Reading.bad(SATELLITES, "", why)];
}
