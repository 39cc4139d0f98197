// The series that the owner wants on the home page.

import { useRef } from "preact/hooks";
import { usePolled } from "./answer.ts";
import { call, type Freshness } from "./api.ts";
import { firstChoice } from "./first.ts";
import { type Sending, useSender } from "./send.ts";
import type { Reading } from "./types.ts";

const KEY = "/page/sensors";

export interface Chosen {
  /** Null until it is known. */
  series: string[] | null;
  /** Adds a series to the home page, or removes it. */
  toggle: (series: string) => void;
  sending: Sending<unknown>;
}

export function useChosen(readings: Reading[] | null): Chosen {
  const { value, error } = usePolled("the chosen sensors", () => written("local"));
  const { sending, send } = useSender();
  const last = useRef<Promise<unknown>>(Promise.resolve());
  const first = readings && firstChoice(readings);
  const shown = value === null && error === null ? null : (value?.series ?? first);

  // One after the other, each on what the one before wrote: two quick choices are both kept.
  const toggle = (series: string) => {
    last.current = last.current.then(async () => {
      const now = await written("linearizable").then(
        (written) => written.series ?? first ?? [],
        () => shown ?? [],
      );
      const next = now.includes(series) ? now.filter((each) => each !== series) : [...now, series];
      await send("action:kv.put.v1", { key: KEY, value: JSON.stringify(next) });
    });
  };
  return { series: shown, toggle, sending };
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
