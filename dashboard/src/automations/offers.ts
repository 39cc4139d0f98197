// The sensors, switches and machines that the form offers. A list that the token cannot read stays empty.

import { useAnswer } from "../answer.ts";
import { announcedInputs, announcedTitles, type Entities, useEntities, useMqtt } from "../mqtt.ts";
import { useReadings } from "../readings.ts";
import { type InputKind, type Inputs, inputOf, seriesOf, switchesOf } from "../switches.ts";
import { reword, type Vocabulary } from "../titles/reword.ts";
import { useTitles } from "../titles/store.ts";
import type { Reading } from "../types.ts";
import { capital } from "../words.ts";
import type { Rule } from "./types.ts";

export interface Devices extends Vocabulary {
  recorded: Inputs;
  announced: Entities;
}

export interface Offers extends Devices {
  series: string[];
  readings: Reading[];
  unitOf: (series: string) => string;
  kindOf: (series: string) => InputKind;
  /** The machines that take commands. */
  machines: string[];
}

/** The form and the saved automation take their words from here, so both read the same. */
export function useDevices(): Devices {
  const mqtt = useMqtt().value;
  const recorded = mqtt?.inputs ?? {};
  const announced = useEntities(mqtt).value ?? {};
  // An input that was recorded without a command must not hide the announced one.
  const commanded = Object.entries(recorded).filter(([, { command }]) => command);
  return {
    recorded,
    announced,
    titles: useTitles().orElse(announcedTitles(announced)),
    switches: switchesOf({ ...announcedInputs(announced), ...Object.fromEntries(commanded) }),
  };
}

export function useOffers(): Offers {
  const devices = useDevices();
  const readings = useReadings().readings ?? [];
  const commands = useAnswer("query:command.list.v1").value;
  // A sensor on a battery may send its first value an hour after it was recorded.
  const inputs = Object.keys(devices.recorded).map(seriesOf);
  const unitOf = (wanted: string) =>
    readings.find(({ series }) => series === wanted)?.unit ??
    inputOf(wanted, devices.recorded)?.unit ??
    "";
  return {
    ...devices,
    series: [...new Set([...readings.map(({ series }) => series), ...inputs])].sort(),
    readings,
    unitOf,
    kindOf: (series) => inputOf(series, devices.recorded)?.kind ?? "measurement",
    machines: commands?.machines.map(({ name }) => name) ?? [],
  };
}

/** Turns one of the node's texts about a rule into the words of the form. */
export type Say = (text: string) => string;

export function sayerOf({ when, only_if: condition }: Rule, vocabulary: Vocabulary): Say {
  const series = [when, condition].flatMap((part) => (part && "series" in part ? part.series : []));
  return (text) => capital(reword(text, series, vocabulary));
}
