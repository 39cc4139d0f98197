// The broker of the house, and the devices that announce themselves there.

import { type Answered, useAnswer, useAsked } from "./answer.ts";
import { call } from "./api.ts";
import { nameWords } from "./measure.ts";
import { plain } from "./words.ts";

/** The output of `query:mqtt.show.v1`. */
export interface Mqtt {
  state: "off" | "connecting" | "connected" | "failing";
  broker?: Broker;
  inputs: Record<string, { topic: string }>;
  member?: number;
  since_us?: number;
  trouble?: { reason: string; remedy: string; command?: string };
}

export type Broker = {
  address: string;
  user?: string;
  credential?: string;
  ca?: string;
  topic: string;
  discovery: string;
  lease_s: number;
};

/** A sensor or a switch of a device. */
export interface Entity {
  input: {
    topic: string;
    field?: string;
    unit: string;
    interval_s: number;
    map?: Record<string, number>;
  } | null;
  reason: string | null;
  command_topic: string | null;
}

/** By `DEVICE/NAME`. */
export type Entities = Record<string, Entity>;

export interface Switch {
  name: string;
  topic: string;
  on: string;
  off: string;
}

const DISCOVER = "query:mqtt.discover.v1";
/** For each answer, the node connects to the broker and listens for a second. */
const DISCOVER_EVERY_MS = 60_000;

export function useMqtt(): Answered<Mqtt> {
  return useAnswer<Mqtt>("query:mqtt.show.v1");
}

export function useEntities(mqtt: Mqtt | null): Answered<Entities> {
  const address = mqtt?.state === "connected" ? mqtt.broker?.address : undefined;
  const ask = async () =>
    address === undefined ? {} : (await call<{ entities: Entities }>(DISCOVER)).entities;
  return useAsked(`${DISCOVER} at ${address}`, ask, { everyMs: DISCOVER_EVERY_MS });
}

/** An entity with a unit takes a number, so it is no switch. */
export function switchesOf(entities: Entities): Switch[] {
  return Object.entries(entities).flatMap(([name, { input, command_topic: topic }]) => {
    if (topic === null || input === null || input.unit !== "") return [];
    const words = Object.entries(input.map ?? {});
    const word = (wanted: number) => words.find(([, number]) => number === wanted)?.[0];
    return [{ name, topic, on: word(1) ?? "ON", off: word(0) ?? "OFF" }];
  });
}

/** `cellar/humidity` as `Cellar: humidity`. */
export function entityWords(name: string): string {
  const [device = "", ...rest] = name.split("/");
  return plain(`${nameWords(device)}: ${rest.join("/").replace(/[-_]/g, " ")}`);
}
