// Questions about jobs. Their number does not depend on the rate of the jobs.

import { useMemo, useRef } from "preact/hooks";
import { type Answered, usePolled } from "../answer.ts";
import { call, isDenied } from "../api.ts";
import type { Input, Operation, Output } from "../operations.ts";
import { type Mark, perSecond, withMark } from "./pace.ts";

const POLL_EVERY_MS = 2_000;

/** An answer, and the time of its arrival. */
export type Timed<T> = T & { atMs: number };

type JobsQuery = Extract<Operation, `query:jobs.${string}`>;

/** The answer to a query about jobs. It is polled, because a silent worker goes offline without a log entry. */
export function useJobs<Name extends JobsQuery>(
  operation: Name,
  input: Input<Name>,
): Answered<Timed<Output<Name>>> {
  const get = async () => {
    const output = await call(operation, input);
    return Object.assign({}, output, { atMs: Date.now() });
  };
  const polling = { everyMs: POLL_EVERY_MS, ages: true };
  const { value, error } = usePolled(JSON.stringify([operation, input]), get, polling);
  return { value: isDenied(error) ? null : value, error };
}

/** The growth of `count` per second. Null until the page has seen it grow. */
export function useRate(count: number, atMs: number): number | null {
  const marks = useRef<Mark[]>([]);
  return useMemo(() => {
    marks.current = withMark(marks.current, { count, atMs });
    return perSecond(marks.current);
  }, [count, atMs]);
}
