import { useEffect, useState } from "preact/hooks";
import { asError } from "./live.ts";

export interface Loaded<T> {
  /** Null while it loads. */
  result: T | Error | null;
  again: () => void;
}

/** Loads something that is too costly to poll: once, and again when `inputs` change. */
export function useLoaded<T>(
  load: (signal: AbortSignal) => Promise<T>,
  inputs: unknown[] = [],
): Loaded<T> {
  const [result, setResult] = useState<T | Error | null>(null);
  const [turn, setTurn] = useState(0);
  useEffect(() => {
    const stop = new AbortController();
    setResult(null);
    void load(stop.signal)
      .catch(asError)
      .then((next) => stop.signal.aborted || setResult(next));
    return () => stop.abort();
  }, [turn, ...inputs]);
  return { result, again: () => setTurn((last) => last + 1) };
}
