// The sensors, switches and machines that the form offers. A list that the token cannot read stays empty.

import { useAnswer } from "../answer.ts";
import { entityWords, type Switch, switchesOf, useEntities, useMqtt } from "../mqtt.ts";
import { useReadings } from "../readings.ts";
import type { Reading } from "../types.ts";
import { plain } from "../words.ts";

const OF_MQTT = "mqtt-in/";

export interface Offers {
  series: string[];
  readings: Reading[];
  unitOf: (series: string) => string;
  switches: Switch[];
  /** The machines that take commands. */
  machines: string[];
}

export function useOffers(): Offers {
  const readings = useReadings().readings ?? [];
  const mqtt = useMqtt().value;
  const entities = useEntities(mqtt).value ?? {};
  const commands = useAnswer("query:command.list.v1").value;
  // A sensor on a battery may send its first value an hour after it was recorded.
  const inputs = Object.keys(mqtt?.inputs ?? {}).map((name) => OF_MQTT + name);
  const unitOf = (wanted: string) =>
    readings.find(({ series }) => series === wanted)?.unit ??
    entities[wanted.slice(OF_MQTT.length)]?.input?.unit ??
    "";
  return {
    series: [...new Set([...readings.map(({ series }) => series), ...inputs])].sort(),
    readings,
    unitOf,
    switches: switchesOf(entities),
    machines: commands?.machines.map(({ name }) => name) ?? [],
  };
}

/** `Cellar: humidity`, or `Kitchen: humidity (bme680)` for the sensor of a plugin. */
export function seriesWords(series: string): string {
  if (series.startsWith(OF_MQTT)) return entityWords(series.slice(OF_MQTT.length));
  const [node, plugin = "", ...name] = series.split("/");
  return `${entityWords([node, ...name].join("/"))} (${plain(plugin)})`;
}
