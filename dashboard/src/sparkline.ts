// The history of a series as a small line without axes.

import { leastNoticeable } from "./measure.ts";
import type { SeriesHistory } from "./types.ts";

/** The line is drawn in a square of this size. */
export const SIDE = 100;

export interface Sparkline {
  /** The `d` of an SVG path. */
  path: string;
  least: number;
  most: number;
  unit: string;
}

/** `from` and `to` are seconds. Null if that time has no number. */
export function sparklineOf(
  { times_us, mean, unit }: Pick<SeriesHistory, "times_us" | "mean" | "unit">,
  [from, to]: [number, number],
): Sparkline | null {
  const numbers = mean.filter((value) => value !== null);
  if (numbers.length === 0) return null;
  const [least, most] = [Math.min(...numbers), Math.max(...numbers)];
  const height = Math.max(most - least, leastNoticeable(unit, Math.max(most, -least))) || 1;
  const parts = mean.map((value, at) => {
    if (value === null) return "";
    const x = (SIDE * ((times_us[at] ?? 0) / 1e6 - from)) / (to - from);
    const y = SIDE * (0.5 - (value - (least + most) / 2) / height);
    const point = `${x.toFixed(1)} ${y.toFixed(1)}`;
    // A line without length shows as a dot, so a value between two gaps is seen.
    return (mean[at - 1] ?? null) === null ? `M${point}h0` : `L${point}`;
  });
  return { path: parts.join(""), least, most, unit };
}
