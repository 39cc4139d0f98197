// A home with sensors that nobody owns: what a node would answer of it, in the shapes that nodes promise.

import type { Devices, House, Plugin, Reading, SeriesHistory } from "../../src/types.ts";
import { Log } from "./log.ts";

const SECOND_US = 1e6;
const HOUR_US = 3_600 * SECOND_US;
const INTERVAL_US = 5 * SECOND_US;

export const TEMPERATURE = "kitchen/bme680/temperature";

export class Home {
  /** When nothing was measured, in hours before now. */
  private readonly gap: [from: number, to: number] = [5, 4];
  /** When the first value was measured, in hours before now. */
  age = 24 * 80;
  readonly readings = new Map<string, Reading>();
  readonly keys = new Map<string, string>();
  readonly devices: Devices = {
    node: "kitchen",
    board: "simulated",
    interval_us: INTERVAL_US,
    plugins: [
      pluginOf("bme680", ["driver"]),
      pluginOf("oled", ["display"]),
      pluginOf("dashboard", ["page"]),
    ],
    devices: [
      { name: "bme680", bus: "i2c 0x77", fault: null },
      { name: "aht20", bus: "i2c 0x38", fault: null },
      { name: "ssd1306", bus: "i2c 0x3C", fault: null },
    ],
    leds: ["#20a040", "#d08010", "#000000", "#0040ff", "#000000", "#000000", "#000000"],
    screen: true,
    permission_file: "/home/pi/althing/config/permission.toml",
    permission_error: null,
    notices: [],
  };
  readonly log = new Log();

  constructor() {
    this.measure(TEMPERATURE, { value: 21.43, unit: "°C" });
    this.measure("kitchen/bme680/humidity", { value: 48.2, unit: "%" });
    this.measure("kitchen/bme680/pressure", { value: 1013.2, unit: "hPa" });
    this.measure("kitchen/bme680/gas-resistance", { value: 12_946, unit: "Ω" });
    this.measure("kitchen/bme680/iaq", {
      value: 64,
      unit: "",
      quality: "uncertain",
      reason: "the sensor still warms up",
    });
    const machine = { simulated: false };
    this.measure("kitchen/pi-monitor/cpu-temperature", { value: 41.2, unit: "°C", ...machine });
    this.measure("kitchen/pi-monitor/uptime", { value: 277_000, unit: "s", ...machine });
    this.measure("attic/aht20/temperature", { value: -2.1, unit: "°C", simulated: false });
  }

  /** What the sensor gives now; the rest stays as it was. */
  measure(series: string, change: Partial<Reading>): Reading {
    const [node = "", plugin = "", name = ""] = series.split("/");
    const reading: Reading = {
      ...{ series, node, plugin, name, value: null, unit: "", quality: "good", stale: false },
      ...{ interval_us: INTERVAL_US, simulated: true },
      ...this.readings.get(series),
      time_us: nowUs(),
      ...change,
    };
    this.readings.set(series, reading);
    return reading;
  }

  house(): House {
    const machine = { key: "00", role: "voter", state: "well", version: "0.1.0" } as const;
    return {
      ...{ name: "home", realm: "00", member: 1, index: this.log.last, needs: [] },
      sentence: "All is well.",
      rest: "This machine is alone.",
      ...{ voters: 1, answering: 1, may_fail: 0, spare: 0 },
      machines: [{ id: 1, name: "kitchen", leads: true, here: true, says: "leads", ...machine }],
    };
  }

  /** A day like every other, with a gap that a failing sensor would leave. */
  history(series: string, fromUs: number, toUs: number, points: number): SeriesHistory {
    const { unit = "", value } = this.readings.get(series) ?? {};
    const step = (toUs - fromUs) / (points - 1);
    const now = nowUs();
    const past: SeriesHistory = {
      series,
      simulated: false,
      unit,
      step_us: step,
      times_us: [],
      mean: [],
      min: [],
      max: [],
    };
    const add = (time: number, mean: number | null, spread: number) => {
      past.times_us.push(time);
      past.mean.push(mean);
      past.min.push(mean === null ? null : mean - spread);
      past.max.push(mean === null ? null : mean + spread);
    };
    const begin = now - this.age * HOUR_US;
    const first = Math.max(fromUs, begin - (begin % step));
    for (let time = first; time <= Math.min(toUs - step, now); time += step) {
      const age = (now - time) / HOUR_US;
      const isGap = age < this.gap[0] && age > this.gap[1];
      const size = Math.abs(value ?? 20) / 20;
      const wave = Math.sin(time / HOUR_US / 3.8) + Math.sin(time / HOUR_US / 0.7) / 4;
      // The newest point is the newest value.
      const mean = time + step > now ? (value ?? null) : (value ?? 20) + wave * size;
      // A value has the time of the first one that it stands for.
      if (!isGap) add(Math.max(time, begin), mean, size / 3);
      else if (past.mean.at(-1) !== null) add(time, null, 0);
    }
    return past;
  }
}

export function nowUs(): number {
  return Date.now() * 1_000;
}

function pluginOf(name: string, kinds: string[]): Plugin {
  const since = nowUs() - HOUR_US;
  return {
    ...{ name, kinds, state: "running", error: null, since_us: since, start_us: 0, world: null },
    ...{ file: `${name}.py`, reload_error: null, reloads: 0, denials: [] },
    interval_us: INTERVAL_US,
    ...{ polls: 720, late: 0, poll_us: 18_200, memory_bytes: 14_000_000 },
    log: [{ time_us: since, level: "info", message: `${name} is ready` }],
  };
}
