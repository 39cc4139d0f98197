// Devices that are on or off, and those of them that take commands.

import type { Schemas } from "./operations.ts";
import { deviceOf, MQTT_NODE, type Titles } from "./titles/titles.ts";
import type { Reading } from "./types.ts";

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

export function inputOf(series: string, inputs: Inputs): MqttInput | undefined {
  return Object.entries(inputs).find(([name]) => seriesOf(name) === series)?.[1];
}

export function switchesOf(inputs: Inputs): Switch[] {
  return Object.entries(inputs).flatMap(([name, { command }]) =>
    command ? [{ series: seriesOf(name), ...command }] : [],
  );
}

/** If a device has only one switch, the switch goes by the device's name. */
export function switchWords({ series }: Switch, all: Switch[], titles: Titles): string {
  const isAlone = all.filter((it) => deviceOf(it.series) === deviceOf(series)).length === 1;
  return isAlone ? titles.device(series) : titles.series(series);
}

/** The position that a value of a state stands for. A map of words may give other values, too. */
export function positionOf(value: Reading["value"] | undefined): Position | null {
  if (value === 1) return "on";
  return value === 0 ? "off" : null;
}
