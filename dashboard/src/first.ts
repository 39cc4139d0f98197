// The default sensors of a room on the home page: one for each kind of value.

import type { Reading } from "./types.ts";

const SHOWN_MAX = 6;

/** Kinds of values by the names of series. The first kinds come first; of each, the first names do. */
const KINDS: [kind: string, names: RegExp][] = [
  ["temperature", /^(?!cpu).*temperature/],
  ["humidity", /humidity/],
  ["pressure", /pressure/],
  ["air", /^(iaq|aqi|co2|voc|pm\d)/],
  ["air", /^gas/],
  ["processor", /^cpu/],
  ["processor", /^(load|memory|uptime)$/],
];

interface Ranked {
  reading: Reading;
  rank: number;
  kind: string;
}

/** Series of different kinds, from different sensors as far as there are any. */
export function firstChoice(readings: Reading[]): string[] {
  const kinds = new Map<string, Reading[]>();
  const ranked = readings.map(rankedOf).sort((one, other) => one.rank - other.rank);
  for (const { kind, reading } of ranked) kinds.set(kind, [...(kinds.get(kind) ?? []), reading]);
  const shown = [...kinds.values()].slice(0, SHOWN_MAX);
  // A kind that few sensors measure chooses early, while its sensor is still free.
  const chosen = new Map<Reading[], Reading>();
  for (const ofKind of shown.toSorted((one, other) => sensorsIn(one) - sensorsIn(other))) {
    const taken = new Set([...chosen.values()].map(sensorOf));
    const reading = ofKind.find((each) => !taken.has(sensorOf(each))) ?? ofKind[0];
    if (reading) chosen.set(ofKind, reading);
  }
  return shown.flatMap((ofKind) => chosen.get(ofKind)?.series ?? []);
}

/** A name that no kind has is a kind of its own, behind the others. */
function rankedOf(reading: Reading): Ranked {
  const rank = KINDS.findIndex(([, names]) => names.test(reading.name));
  const kind = KINDS[rank]?.[0];
  return { reading, rank: kind ? rank : KINDS.length, kind: kind ?? `named ${reading.name}` };
}

function sensorOf({ node, plugin }: Reading): string {
  return `${node}/${plugin}`;
}

function sensorsIn(readings: Reading[]): number {
  return new Set(readings.map(sensorOf)).size;
}
