// The series on the home page: the starred ones, and the first ones of each room.

import { useRef } from "preact/hooks";
import { usePolled } from "./answer.ts";
import { call, type Freshness } from "./api.ts";
import { firstChoice } from "./first.ts";
import { byRoom } from "./rooms.ts";
import { type Sending, useSender } from "./send.ts";
import { useTitles } from "./titles/store.ts";
import type { Reading } from "./types.ts";

const KEY = "/page/sensors";
/** In the stored list, this marks a series that was taken off, so that its room does not bring it back. */
const OFF = "-";

export interface Chosen {
  /** Null until it is known. */
  series: string[] | null;
  /** Adds a series to the home page, or removes it. */
  choose: (series: string, isChosen: boolean) => void;
  sending: Sending<unknown>;
}

export function useChosen(readings: Reading[] | null): Chosen {
  const { value, error } = usePolled("the chosen sensors", () => written("local"));
  const { sending, send } = useSender();
  const last = useRef<Promise<unknown>>(Promise.resolve());
  const rooms = byRoom(readings ?? [], useTitles());
  const ofRooms = rooms.flatMap(({ name, things }) => (name === null ? [] : firstChoice(things)));
  const first = firstChoice(rooms.find(({ name }) => name === null)?.things ?? []);
  const stored = value?.series ?? first;
  const isShown = (series: string) => !series.startsWith(OFF) && !stored.includes(OFF + series);
  const isKnown = readings !== null && (value !== null || error !== null);

  // One after the other, each on what the one before wrote: two quick choices are both kept.
  const choose = (series: string, isChosen: boolean) => {
    last.current = last.current.then(async () => {
      const now = await written("linearizable").then(
        (written) => written.series ?? first,
        () => stored,
      );
      const others = now.filter((each) => each !== series && each !== OFF + series);
      const next = [...others, isChosen ? series : OFF + series];
      await send("action:kv.put.v1", { key: KEY, value: JSON.stringify(next) });
    });
  };
  const shown = [...new Set([...stored, ...ofRooms])].filter(isShown);
  return { series: isKnown ? shown : null, choose, sending };
}

interface Written {
  /** Null if nobody has chosen yet. */
  series: string[] | null;
}

/** Reads the choice. Listing returns nothing for a missing key, whereas a get would fail. */
async function written(read: Freshness): Promise<Written> {
  const { items } = await call("query:kv.list.v1", { prefix: KEY, limit: 1 }, read);
  return { series: seriesIn(items.find(({ key }) => key === KEY)?.value) };
}

/** Null if the value is not a list of series. Anyone may have written it. */
function seriesIn(value: string | null | undefined): string[] | null {
  try {
    const list: unknown = JSON.parse(value ?? "");
    const isList = Array.isArray(list) && list.every((each) => typeof each === "string");
    return isList ? [...new Set<string>(list)] : null;
  } catch {
    return null;
  }
}
