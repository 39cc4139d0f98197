// Questions about jobs. Their number does not depend on the rate of the jobs.

import { useMemo, useRef } from "preact/hooks";
import { type Answered, useAsked } from "../answer.ts";
import { call, isDenied } from "../api.ts";
import { type JsonObject, write } from "../json.ts";
import { type Mark, perSecond, withMark } from "./pace.ts";

const ASK_EVERY_MS = 2_000;

/** An answer, and the time of its arrival. */
export type Timed<T> = T & { atMs: number };

/** The answer of `query:jobs.NAME.v1`. It ages: a worker is away once it has been silent. */
export function useJobs<T>(name: string, input: JsonObject = {}): Answered<Timed<T>> {
  const operation = `query:jobs.${name}.v1`;
  const get = async () => ({ ...(await call<T>(operation, input)), atMs: Date.now() });
  const asking = { everyMs: ASK_EVERY_MS, ages: true };
  const { value, error } = useAsked(write({ operation, input }), get, asking);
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
