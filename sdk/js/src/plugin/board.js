// The interfaces of the board, as `wit/driver/board.wit` describes them. The types are in plugin.d.ts.

import { host } from "../host.js";

/** These functions of an interface, each of which asks the host of the poll that runs. */
function offered(name, functions) {
  const ask = (call) => [call, (...args) => host()[name][call](...args)];
  return Object.fromEntries(functions.map(ask));
}

export const spi = offered("spi", ["transfer"]);
export const uart = offered("uart", ["read", "write", "setBaud"]);
export const gpio = offered("gpio", ["read", "write", "edges", "dht22", "pwm"]);
export const leds = offered("leds", ["set", "all"]);
export const system = offered("system", ["cpuTemperature", "load", "memory", "uptime"]);
export const buzzer = offered("buzzer", ["beep"]);
export const fan = offered("fan", ["set"]);
export const sensors = offered("sensors", ["latest"]);

export const i2c = {
  /** Steps are `{ write: bytes }`, `{ read: count }` and `{ delayMs: milliseconds }`. */
  run: (address, steps) => host().i2c.run(address, steps.map(step)),
  writeRead: (address, data, count) => i2c.run(address, [{ write: data }, { read: count }]),
};

function step({ write, read, delayMs }) {
  if (write !== undefined) return { tag: "write", val: Uint8Array.from(write) };
  if (read !== undefined) return { tag: "read", val: read };
  if (delayMs !== undefined) return { tag: "delay", val: Math.round(delayMs * 1000) };
  throw new TypeError("a step is { write: bytes }, { read: count } or { delayMs: milliseconds }");
}
