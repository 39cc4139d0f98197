// Groups switches and readings by the room of their device.

import type { Titles } from "./titles/titles.ts";

export interface Room<T> {
  /** Ready to show. Null for the things that are in no room. */
  name: string | null;
  things: T[];
}

/** The rooms in alphabetical order, then the things without one. */
export function byRoom<T extends { series: string }>(things: T[], titles: Titles): Room<T>[] {
  const names = new Set(things.flatMap(({ series }) => titles.room(series) ?? []));
  const sorted = [...names].sort((one, other) => one.localeCompare(other));
  return [...sorted, null]
    .map((name) => ({ name, things: things.filter(({ series }) => titles.room(series) === name) }))
    .filter((room) => room.things.length > 0);
}
