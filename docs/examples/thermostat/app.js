// Keeps a room at 21 °C by day and 17 °C at night.

import { Extension } from "althing/extension";
import { localTime } from "althing/time";

const ZONE = "Europe/Berlin";
/** Within this many degrees of the target, the heater stays as it is, so it does not chatter. */
const BAND = 0.5;

export default class Thermostat extends Extension {
  isHeating = false;

  /** @param {import("althing/extension").Reading} reading */
  onReading({ value, time_us }) {
    // The node itself switches the heater off while the sensor is faulty or silent.
    if (value === null) return;
    const { hour } = localTime(time_us / 1000, ZONE);
    const target = hour >= 6 && hour < 22 ? 21 : 17;
    if (Math.abs(value - target) > BAND) this.isHeating = value < target;
    // A demand to heat expires, so every reading renews it.
    this.client.demand("heater/power", this.isHeating ? "on" : "off");
  }
}
