// The health of all capsules, in words.

import type { Machine } from "../types.ts";
import { count, size } from "../words.ts";

/** `query:capsule.health.v1` */
export interface Health {
  state: "whole" | "degraded" | "being-repaired" | "lost";
  is_settled: boolean;
  capsules: number;
  bytes: number;
  degraded: Named;
  being_repaired: Named;
  lost: Named;
  moving: number;
  waiting: number;
  done_bytes: number;
  left_bytes: number;
  seconds_left: number | null;
  bytes_per_second_max: number | null;
  members: { member: number; obstacle: string | null }[];
  warnings: { program: string; warning: string; count: number; path: string }[];
}

/** A number of capsules, and the first of their paths. */
export interface Named {
  count: number;
  paths: string[];
}

/** The number and size of all capsules. Null if there are none. */
export function summaryOf({ capsules, bytes }: Health): string | null {
  return capsules === 0 ? null : `${count(capsules, "capsule")}, ${size(bytes)} in all.`;
}

/** The dot and the sentence for the worst state. */
export function stateOf(health: Health): [state: Machine["state"], sentence: string] {
  const some = (named: Named) => count(named.count, "capsule is", "capsules are");
  switch (health.state) {
    case "lost":
      return ["unfit", `${some(health.lost)} lost.`];
    case "degraded":
      return ["unfit", `${some(health.degraded)} degraded: readable, but with less to spare.`];
    case "being-repaired":
      return ["catching-up", `${some(health.being_repaired)} being repaired.`];
    case "whole":
      return ["well", "All capsules are whole."];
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
