/**
 * A board for tests in Node. Everything on it can be set, and what a driver did to it can be looked at:
 *
 *     const board = new FakeBoard();
 *     board.devices.set(0x48, new Registers({ 0: [0x15, 0x80] }));
 *     assert.equal(board.run(poll)[0].value, 21.5);
 *
 * @module
 */

import { finished } from "../hooks.js";
import { enter } from "../host.js";
import { Fault } from "./fault.js";

/** LEDs in the board's row. */
const LED_COUNT = 8;

/**
 * A device with registers. The first byte of a write names a register, and the others set it and those
 * that follow. A read goes on from there.
 */
export class Registers {
  values = new Uint8Array(256);
  /** Every write that set something. */
  writes = [];
  #next = 0;

  constructor(values) {
    for (const [register, data] of Object.entries(values)) this.values.set(data, Number(register));
  }

  write([register, ...data]) {
    this.#next = register + data.length;
    this.values.set(data, register);
    if (data.length > 0) this.writes.push([register, ...data]);
  }

  read(count) {
    const from = this.#next;
    this.#next += count;
    return this.values.slice(from, this.#next);
  }
}

/** A board. A `Fault` in the place of a value is thrown, and what is not there is one. */
export class FakeBoard {
  /** Devices on the I²C bus, by address. */
  devices = new Map();
  /** Sum of the delays on the I²C bus. Nobody waits here. */
  waitedUs = 0;
  /** What was sent to the device on the SPI bus. It answers zeros. */
  spi = [];
  /** What has arrived on the serial line: bytes, or text. */
  received = "";
  /** What was sent on the serial line. */
  sent = [];
  baud = 0;
  /** Lines that are high or low. */
  pins = new Map();
  /** The changes that each line will show. */
  edges = new Map();
  /** What `gpio.dht22` gives, by pin. The kernel has no driver for other pins. */
  dht22s = new Map();
  /** Frequency and duty of the lines that are switched. */
  pwm = new Map();
  leds = Array(LED_COUNT).fill({ red: 0, green: 0, blue: 0 });
  system = { cpuTemperature: 45, load: 0.5, memory: new Fault("not told"), uptime: 3600 };
  /** Frequency and duration of each sound. */
  beeps = [];
  fanSpeed = 0;
  /** What the other plugins measured. */
  measured = [];
  /** The plugin's log: `{ level, text }`. */
  lines = [];

  /** Runs `part` of a driver on this board. */
  run(part) {
    const before = enter(this.#host());
    try {
      const result = part();
      // A driver may yield its readings, and the test then runs that generator.
      return result?.[Symbol.iterator] ? result : finished(part.name || "run", () => result);
    } finally {
      enter(before);
    }
  }

  #host() {
    const told = (name) => () => given(this.system[name]);
    return {
      i2c: { run: (address, steps) => this.#converse(given(this.devices.get(address)), steps) },
      spi: {
        transfer: (data) => {
          this.spi.push([...data]);
          return new Uint8Array(data.length);
        },
      },
      uart: {
        read: (countMax) => this.#receive(countMax),
        write: (data) => {
          this.sent.push(...data);
          return data.length;
        },
        setBaud: (rate) => {
          this.baud = rate;
        },
      },
      gpio: {
        read: (pin) => given(this.pins.get(pin), absent(`line ${pin}`)),
        write: (pin, high) => void this.pins.set(pin, high),
        edges: (pin, _lowUs, windowUs) =>
          given(this.edges.get(pin), absent(`line ${pin}`)).filter(({ atUs }) => atUs <= windowUs),
        dht22: (pin) => given(this.dht22s.get(pin), null),
        pwm: (pin, frequencyHz, duty) => void this.pwm.set(pin, { frequencyHz, duty }),
      },
      leds: {
        set: (index, colour) => {
          given(this.leds[index], absent(`LED ${index}`));
          this.leds[index] = colour;
        },
        all: (colour) => void this.leds.fill(colour),
      },
      system: {
        cpuTemperature: told("cpuTemperature"),
        load: told("load"),
        memory: told("memory"),
        uptime: told("uptime"),
      },
      buzzer: { beep: (frequencyHz, durationMs) => void this.beeps.push({ frequencyHz, durationMs }) },
      fan: {
        set: (speed) => {
          this.fanSpeed = speed;
        },
      },
      sensors: { latest: () => this.measured },
      log: (level, text) => void this.lines.push({ level, text }),
    };
  }

  #converse(device, steps) {
    const answer = [];
    for (const { tag, val } of steps) {
      if (tag === "write") device.write(val);
      else if (tag === "read") answer.push(...device.read(val));
      else this.waitedUs += val;
    }
    return Uint8Array.from(answer);
  }

  #receive(countMax) {
    const received = given(this.received);
    const bytes = typeof received === "string" ? new TextEncoder().encode(received) : received;
    this.received = bytes.slice(countMax);
    return bytes.slice(0, countMax);
  }
}

function given(value, otherwise = new Fault(undefined, "no-answer")) {
  const found = value ?? otherwise;
  if (found instanceof Fault) throw found;
  return found;
}

function absent(what) {
  return new Fault(`the board has no ${what}`, "absent");
}
