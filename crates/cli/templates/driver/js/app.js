// Reads an AHT20 thermometer, and remembers the lowest temperature.

import { Fault, i2c, Reading } from "althing/plugin";

const ADDRESS = 0x38;
const MEASURE = [0xac, 0x33, 0x00];
const MEASURING_MS = 85;
/** A bit of the first byte of the answer. */
const BUSY = 0x80;

/**
 * The node keeps this object over a reload and a restart. JSON values only.
 * @type {{ lowest: number | null, count: number }}
 */
export const state = { lowest: null, count: 0 };

/**
 * The node calls this function once a cycle.
 * @returns {Reading[]}
 */
export function poll() {
  try {
    const celsius = measure();
    state.count += 1;
    state.lowest = Math.min(state.lowest ?? celsius, celsius);
    return [
      new Reading("temperature", celsius, "°C"),
      new Reading("lowest", state.lowest, "°C"),
      new Reading("count", state.count),
    ];
  } catch (fault) {
    if (!(fault instanceof Fault)) throw fault;
    return [Reading.bad("temperature", "°C", fault)];
  }
}

/**
 * Degrees Celsius. One `run` keeps the bus, so no other plugin disturbs the measurement.
 * @returns {number}
 */
function measure() {
  const data = i2c.run(ADDRESS, [{ write: MEASURE }, { delayMs: MEASURING_MS }, { read: 6 }]);
  if (data[0] & BUSY) throw new Fault("the sensor has not measured in time");
  // The last 20 bits span -50 to 150 °C.
  const raw = ((data[3] & 0x0f) << 16) | (data[4] << 8) | data[5];
  return Math.round(((raw * 200) / 2 ** 20 - 50) * 100) / 100;
}
