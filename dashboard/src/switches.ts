// Devices that are on or off, and those of them that take commands.

import type { Schemas } from "./operations.ts";
import { deviceOf, MQTT_NODE, type Titles } from "./titles/titles.ts";
import type { Reading } from "./types.ts";
import { isolated } from "./words.ts";

export type MqttInput = Schemas["Input"];
export type InputKind = Schemas["MqttInputKind"];
/** By `DEVICE/NAME`. */
export type Inputs = Record<string, MqttInput>;

export const POSITIONS = ["on", "off"] as const;
export type Position = (typeof POSITIONS)[number];

export type Command = Schemas["MqttCommand"];

export interface Switch extends Command {
  series: string;
}

/** The series of the input `DEVICE/NAME`. */
export function seriesOf(name: string): string {
  return `${MQTT_NODE}/${name}`;
}

/** The input `DEVICE/NAME` that records `series`. */
export function inputNameOf(series: string): string {
  return series.slice(seriesOf("").length);
}

export function inputOf(series: string, inputs: Inputs): MqttInput | undefined {
  return Object.entries(inputs).find(([name]) => seriesOf(name) === series)?.[1];
}

export function switchesOf(inputs: Inputs): Switch[] {
  return Object.entries(inputs).flatMap(([name, { command }]) =>
    command ? [{ series: seriesOf(name), ...command }] : [],
  );
}

/** If a device has only one switch, the switch goes by the device's name. */
export function switchWords(
  { series }: { series: string },
  all: { series: string }[],
  titles: Titles,
): string {
  const isAlone = all.filter((it) => deviceOf(it.series) === deviceOf(series)).length === 1;
  return isAlone ? titles.device(series) : titles.series(series);
}

/** The value of a valve, a cover or a lock between its two positions. */
const MOVING = 0.5;

/** What a value of a state stands for. */
export function positionOf(value: Reading["value"] | undefined): Position | "moving" | null {
  if (value == null) return null;
  if (value === MOVING) return "moving";
  return value === 0 ? "off" : "on";
}

/** `off`, or `off (CLOSE)` for a device that has its own word. */
export function positionWords(position: Position, command: Command): string {
  const word = command[position];
  const isOwn = /^\p{L}+$/u.test(word) && word.toLowerCase() !== position;
  return isOwn ? `${position} (${isolated(word)})` : position;
}
