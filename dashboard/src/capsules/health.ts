// The health of all capsules, in words.

import type { Schemas } from "../operations.ts";
import type { Machine } from "../types.ts";
import { count, size } from "../words.ts";

export type Health = Schemas["CapsuleHealth"];
export type Named = Schemas["AffectedCapsules"];

/** The number and size of all capsules. Null if there are none. */
export function summaryOf({ capsules, bytes }: Health): string | null {
  return capsules === 0 ? null : `${count(capsules, "file")}, ${size(bytes)} in total.`;
}

/** The dot and the sentence for the worst state. */
export function stateOf(health: Health): [state: Machine["state"], sentence: string] {
  const some = (named: Named) => count(named.count, "file is", "files are");
  switch (health.state) {
    case "lost":
      return ["unfit", `${some(health.lost)} lost.`];
    case "degraded":
      return [
        "unfit",
        `${some(health.degraded)} degraded: still readable, but with less redundancy.`,
      ];
    case "being-repaired":
      return ["catching-up", `${some(health.being_repaired)} being repaired.`];
    case "whole":
      return ["well", "All files are intact."];
  }
}

/** The work that repairs and moves have left. */
export function workOf({ left_bytes, seconds_left, bytes_per_second_max }: Health): string {
  const time = seconds_left === null ? "" : `, about ${span(seconds_left)}`;
  const limit =
    bytes_per_second_max === null
      ? ""
      : ` Each machine reads at most ${size(bytes_per_second_max)} a second for this.`;
  return `${size(left_bytes)} left${time}.${limit}`;
}

function span(seconds: number): string {
  if (seconds < 90) return count(seconds, "second");
  const minutes = Math.round(seconds / 60);
  return minutes < 90 ? count(minutes, "minute") : count(Math.round(minutes / 60), "hour");
}
