import type { Type } from "./index.js";

/** Work for an extension or a worker. */
export interface Job {
  type: string;
  arguments?: object;
  /** When it may begin. Default: at once. */
  atUs?: number;
  /** Default: 15. */
  attempts?: number;
  /** The longest pause after the first failed attempt. Each further one doubles it. Default: 1,000. */
  backoffMs?: number;
  /** The files that a task may read. */
  inputs?: string[];
  /** The folders in which a task may write. */
  places?: string[];
}

/** The type of the argument `result`, which a job's end adds. `error` is null if the job is done. */
// biome-ignore lint/suspicious/noExplicitAny: only the job's type says what its value is
export const result: Type<{ value: any; error: string | null }>;

/** Calls one of the `scheduled` methods at the realm's time `atUs`. Replaces a waiting call of that `name`. */
export function call(name: string, atUs: number | bigint, method: string, args?: object): void;

/** Dispatches a job with the grants of `program:ID`. At its end, `method` gets `args` and `result`. */
export function job(name: string, job: Job, method: string, args?: object): void;

/** Drops an item and cancels its job; true when it was there. A running attempt may still have its effects. */
export function cancel(name: string): boolean;
