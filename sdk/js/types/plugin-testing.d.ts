import type { Bytes, Climate, Colour, Edge, Fault, Measured } from "./plugin.js";

/** A device on the I²C bus. */
export interface Device {
  write(data: Uint8Array): void;
  read(count: number): Bytes;
}

/**
 * A device with registers. The first byte of a write names a register, and the others set it and those
 * that follow. A read goes on from there.
 */
export class Registers implements Device {
  /** Bytes, each from a register on. */
  constructor(values: Record<number, Bytes>);
  readonly values: Uint8Array;
  /** Every write that set something. */
  readonly writes: number[][];
  write(data: Bytes): void;
  read(count: number): Uint8Array;
}

/** A board. A `Fault` in the place of a value is thrown, and what is not there is one. */
export class FakeBoard {
  /** Devices on the I²C bus, by address. */
  devices: Map<number, Device | Fault>;
  /** Sum of the delays on the I²C bus. Nobody waits here. */
  waitedUs: number;
  /** What was sent to the device on the SPI bus. It answers zeros. */
  spi: number[][];
  /** What has arrived on the serial line. */
  received: Bytes | string | Fault;
  /** What was sent on the serial line. */
  sent: number[];
  baud: number;
  /** Lines that are high or low. */
  pins: Map<number, boolean | Fault>;
  /** The changes that each line will show. */
  edges: Map<number, Edge[] | Fault>;
  /** What `gpio.dht22` gives, by pin. The kernel has no driver for other pins. */
  dht22s: Map<number, Climate | Fault>;
  /** The lines that are switched. */
  pwm: Map<number, { frequencyHz: number; duty: number }>;
  leds: Colour[];
  system: {
    cpuTemperature: number | Fault;
    load: number | Fault;
    memory: { totalBytes: number; availableBytes: number } | Fault;
    uptime: number | Fault;
  };
  beeps: { frequencyHz: number; durationMs: number }[];
  fanSpeed: number;
  /** What the other plugins measured. */
  measured: Measured[];
  /** The plugin's log. */
  lines: { level: "debug" | "info" | "warn" | "error"; text: string }[];
  /** Runs a part of a driver on this board. */
  run<T>(part: () => T): T;
}
