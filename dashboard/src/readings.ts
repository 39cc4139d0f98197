// The newest reading of each series: listed once, then kept up to date by the stream of the tab.

import { useEffect } from "preact/hooks";
import { call, isDenied } from "./api.ts";
import { Cell, useCell } from "./cell.ts";
import type { Reading, Readings } from "./types.ts";

interface Known {
  reading: Reading;
  /** The node's clock when it reported this reading. */
  reportedUs: number;
}

interface View {
  known: ReadonlyMap<string, Known>;
  /** Whether the node has ever listed all. */
  isListed: boolean;
  /** Whether no event of the stream has been missed since. */
  isCurrent: boolean;
  error: Error | null;
}

const NOTHING: View = { known: new Map(), isListed: false, isCurrent: false, error: null };

const view = new Cell(NOTHING);
/** Parts of the page that show readings. */
let readers = 0;
/** How far the node's clock is ahead of this browser's. */
let aheadMs = 0;
/** Counts the lists that were asked for: only the answer to the last one counts. */
let requests = 0;

/** All readings, by series; null until the node has listed them. */
export function useReadings(): { readings: Reading[] | null; error: Error | null } {
  useEffect(() => {
    readers += 1;
    if (!view.value.isCurrent) void list();
    return () => {
      readers -= 1;
    };
  }, []);
  const { known, isListed, error } = useCell(view);
  return { readings: isListed ? [...known.values()].map(({ reading }) => reading) : null, error };
}

/** The time of the node: that of this browser may be off. */
export function nodeNow(): number {
  return Date.now() + aheadMs;
}

/** Applies the changed readings from the stream. */
export function takeReadings({ now_us: reportedUs, readings }: Readings): void {
  const { known, error } = view.value;
  const updates = readings.filter(
    ({ series }) => (known.get(series)?.reportedUs ?? 0) <= reportedUs,
  );
  view.value = {
    ...view.value,
    known: bySeries([...known.values(), ...reported(updates, reportedUs)]),
  };
  // The list failed, and the node answers again.
  if (error !== null && !isDenied(error)) catchUp();
}

/** Lists all readings again, because events of the stream may have been missed. */
export function catchUp(): void {
  view.value = { ...view.value, isCurrent: false };
  if (readers > 0) void list();
}

export function forgetReadings(): void {
  requests += 1;
  view.value = NOTHING;
}

async function list(): Promise<void> {
  requests += 1;
  const turn = requests;
  const next = await call("query:readings.list.v1").then(listed, (error: Error) => ({
    ...view.value,
    error,
  }));
  if (turn === requests) view.value = next;
}

function listed({ now_us: reportedUs, readings }: Readings): View {
  // While the list was loading, the stream may have delivered something newer.
  const newer = [...view.value.known.values()].filter((known) => known.reportedUs >= reportedUs);
  const known = bySeries([...reported(readings, reportedUs), ...newer]);
  return { known, isListed: true, isCurrent: true, error: null };
}

function reported(readings: Reading[], reportedUs: number): Known[] {
  aheadMs = reportedUs / 1_000 - Date.now();
  return readings.map((reading) => ({ reading, reportedUs }));
}

/** Of two readings of one series, the later one in `known` counts. */
function bySeries(known: Known[]): ReadonlyMap<string, Known> {
  const unsorted = new Map(known.map((each) => [each.reading.series, each]));
  return new Map([...unsorted].sort(([one], [other]) => (one < other ? -1 : 1)));
}
