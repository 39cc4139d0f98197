/** A fault of a bus or a device; its message is for people. */
export class Fault extends Error {
  constructor(message?: string, kind?: Fault["kind"]);
  readonly kind: "no-answer" | "stuck" | "absent" | "invalid" | "denied" | "broken";
}

/** One measurement. */
export class Reading {
  constructor(
    name: string,
    value: number | null,
    unit?: string,
    quality?: "good" | "uncertain" | "bad",
    reason?: string,
  );
  /** A value that may be off, for this reason. */
  static uncertain(name: string, value: number, unit: string, reason: unknown): Reading;
  /** No value, for this reason: words, or the error that has them. */
  static bad(name: string, unit: string, reason: unknown): Reading;
  /** Unique in the plugin: lower case letters, digits, `-` and `_`. */
  readonly name: string;
  /** Null when the quality is `bad`. */
  readonly value: number | null;
  readonly unit: string;
  readonly quality: "good" | "uncertain" | "bad";
  /** Why the quality is not good. */
  readonly reason: string;
  /** When it was measured, in microseconds since 1970. Null is now. */
  timeUs: number | null;
}

/** The newest reading of a series, as others see it. */
export interface Measured {
  readonly node: string;
  readonly plugin: string;
  readonly reading: {
    readonly name: string;
    readonly value: number | null;
    readonly unit: string;
    readonly quality: { tag: "good" } | { tag: "uncertain" | "bad"; val: string };
    readonly timeUs: number | null;
  };
  /** The board that measured is a simulated one. */
  readonly simulated: boolean;
  /** Three intervals passed without a new reading. */
  readonly stale: boolean;
}

/** What an LED shows. Each part is 0 to 255. */
export interface Colour {
  red: number;
  green: number;
  blue: number;
}

/** Whatever has bytes. */
export type Bytes = Uint8Array | readonly number[];
/** A step of a conversation with a device. */
export type Step = { write: Bytes } | { read: number } | { delayMs: number };

/** Devices on the I²C bus. */
export namespace i2c {
  /** Does all steps, and keeps the bus meanwhile: the bytes that were read, in a row. */
  function run(address: number, steps: readonly Step[]): Uint8Array;
  /** Sends `data`, and receives `count` bytes: what a device has from a register on. */
  function writeRead(address: number, data: Bytes, count: number): Uint8Array;
}

/** The device on the SPI bus. */
export namespace spi {
  /** Sends `data`, and returns the bytes that came in meanwhile: as many. */
  function transfer(data: Bytes): Uint8Array;
}

/** The serial line. */
export namespace uart {
  /** What has arrived, at most `countMax` bytes. Empty when nothing has. */
  function read(countMax: number): Uint8Array;
  /** Sends `data`, and returns how many bytes of it were taken. */
  function write(data: Bytes): number;
  /** Sets the speed of the line, in bits a second. */
  function setBaud(rate: number): void;
}

/** A change of a line. */
export interface Edge {
  high: boolean;
  /** Microseconds after the host let go of the line. */
  atUs: number;
}

/** One measurement of a DHT22. */
export interface Climate {
  celsius: number;
  humidityPercent: number;
}

/** The board's lines, by their numbers. */
export namespace gpio {
  /** Whether the line is high. */
  function read(pin: number): boolean;
  /** Drives the line. */
  function write(pin: number, high: boolean): void;
  /** Holds the line low for `lowUs`, lets go of it, and records its changes for `windowUs`. */
  function edges(pin: number, lowUs: number, windowUs: number): Edge[];
  /**
   * Asks the kernel's driver for the DHT22 at `pin`. If no such driver has the pin, the answer is null,
   * and `edges` can time the pulses.
   */
  function dht22(pin: number): Climate | null;
  /** Switches the line `frequencyHz` times a second, high for `duty` of the time: 0 to 1. */
  function pwm(pin: number, frequencyHz: number, duty: number): void;
}

/** The board's row of LEDs. All change together, once every plugin has been polled. */
export namespace leds {
  /** Sets one LED. The first has the index 0. */
  function set(index: number, colour: Colour): void;
  /** Sets every LED. */
  function all(colour: Colour): void;
}

/** The machine that the board belongs to. */
export namespace system {
  /** In degrees Celsius. */
  function cpuTemperature(): number;
  /** Processes that ran or waited to run, on average over the last minute. */
  function load(): number;
  function memory(): { totalBytes: number; availableBytes: number };
  /** Seconds since the machine started. */
  function uptime(): number;
}

/** The buzzer. */
export namespace buzzer {
  /** Sounds for `durationMs`, at most ten seconds, and returns at once. */
  function beep(frequencyHz: number, durationMs: number): void;
}

/** The fan. */
export namespace fan {
  /** From 0, off, to 1. */
  function set(speed: number): void;
}

/** What the other plugins of this machine measured last. */
export namespace sensors {
  /** The newest reading of each series. */
  function latest(): Measured[];
}

export { log } from "./index.js";
