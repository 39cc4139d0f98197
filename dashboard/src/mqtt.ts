// The broker of the house, and the devices that announce themselves there.

import { useAccess } from "./access.ts";
import { type Answered, useAnswer, usePolled } from "./answer.ts";
import { call } from "./api.ts";
import type { Schemas } from "./operations.ts";
import { type Inputs, seriesOf } from "./switches.ts";
import { nameNew } from "./titles/store.ts";
import { deviceOf } from "./titles/titles.ts";

export type Mqtt = Schemas["MqttStatus"];

export type Broker = Schemas["Broker"];

export type Entity = Schemas["MqttEntity"];

/** By `DEVICE/NAME`. */
export type Entities = Record<string, Entity>;

const SHOW = "query:mqtt.show.v1";
const DISCOVER = "query:mqtt.discover.v1";
/** For each answer, the node connects to the broker and listens for a second. */
const DISCOVER_EVERY_MS = 60_000;
const INPUTS_EVERY_MS = 5_000;

export function useMqtt(): Answered<Mqtt> {
  return useAnswer(SHOW);
}

/** The recorded inputs, which say whether a series is a state or a button. Empty if the token may not read them. */
export function useInputs(): Inputs {
  const isAllowed = useAccess().may("list", "/.althing/mqtt");
  const ask = async () => (isAllowed ? (await call(SHOW)).inputs : {});
  return usePolled(`inputs if ${isAllowed}`, ask, { everyMs: INPUTS_EVERY_MS }).value ?? {};
}

export function useEntities(mqtt: Mqtt | null): Answered<Entities> {
  const address = mqtt?.state === "connected" ? mqtt.broker?.address : undefined;
  const ask = async () => (address === undefined ? {} : (await call(DISCOVER)).entities);
  return usePolled(`${DISCOVER} at ${address}`, ask, { everyMs: DISCOVER_EVERY_MS });
}

/** The inputs that would record `entities`. */
export function announcedInputs(entities: Entities): Inputs {
  const inputs: Inputs = {};
  for (const [name, { input }] of Object.entries(entities)) {
    if (input !== null) inputs[name] = input;
  }
  return inputs;
}

/** The names that devices give themselves and their series, by id. */
export function announcedTitles(entities: Entities): Record<string, string> {
  const titles: Record<string, string> = {};
  for (const [name, { title, device_title: deviceTitle }] of Object.entries(entities)) {
    if (deviceTitle) titles[deviceOf(seriesOf(name))] = deviceTitle;
    if (title) titles[seriesOf(name)] = title;
  }
  return titles;
}

/** Stores the announced names of `entities`. A name that a person gave stays. */
export function keepTitles(entities: Entities): Promise<void> {
  const announced = Object.entries(announcedTitles(entities));
  return nameNew(
    ...announced.map(([id, title]) => ({ kind: "series" as const, id, title, keep: true })),
  );
}
