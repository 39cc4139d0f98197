// The sensors, switches and machines that the form offers. A list that the token cannot read stays empty.

import { useAnswer } from "../answer.ts";
import type { Device } from "../devices.ts";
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
  /** The recorded switches, with their safe states and rules. */
  switched: Device[];
  /** Whether a rule has a place for the sun, which the node then uses for new ones. */
  hasPlace: boolean;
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
  const switched = useAnswer("query:switch.list.v1").value?.devices ?? [];
  const automations = useAnswer("query:automation.list.v1").value?.automations ?? [];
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
    switched,
    hasPlace: automations.some(({ rule }) => rule.place),
    kindOf: (series) => inputOf(series, devices.recorded)?.kind ?? "measurement",
    machines: commands?.machines.map(({ name }) => name) ?? [],
  };
}

/** Turns one of the node's texts about a rule into the words of the form. */
export type Say = (text: string) => string;

export function sayerOf(rule: Rule, vocabulary: Vocabulary): Say {
  return (text) => capital(reword(text, seriesIn(rule), vocabulary));
}

/** The series of the trigger, and then those of the conditions. */
export function seriesIn({ when, also_series = [], only_if, also_if = [] }: Rule): string[] {
  const ofTrigger = "series" in when ? [when.series, ...also_series] : [];
  const ofConditions = [only_if, ...also_if].flatMap((condition) => condition?.series ?? []);
  return [...new Set([...ofTrigger, ...ofConditions])];
}
