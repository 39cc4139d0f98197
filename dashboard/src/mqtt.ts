// The broker of the house, and the devices that announce themselves there.

import { type Answered, useAnswer, usePolled } from "./answer.ts";
import { call } from "./api.ts";
import { nameWords } from "./measure.ts";
import type { Schemas } from "./operations.ts";
import { plain } from "./words.ts";

export type Mqtt = Schemas["MqttStatus"];

export type Broker = Schemas["Broker"];

export type Entity = Schemas["MqttEntity"];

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
  return useAnswer("query:mqtt.show.v1");
}

export function useEntities(mqtt: Mqtt | null): Answered<Entities> {
  const address = mqtt?.state === "connected" ? mqtt.broker?.address : undefined;
  const ask = async () => (address === undefined ? {} : (await call(DISCOVER)).entities);
  return usePolled(`${DISCOVER} at ${address}`, ask, { everyMs: DISCOVER_EVERY_MS });
}

/** An entity with a unit takes a number, so it is not a switch. */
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
