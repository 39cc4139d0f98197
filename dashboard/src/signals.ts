// The oldest browsers lack `AbortSignal.any` and `AbortSignal.timeout`.

/** Aborts as soon as one of `signals` does, for the same reason. Only then does it let go of the others. */
export function firstOf(...signals: AbortSignal[]): AbortSignal {
  const first = new AbortController();
  for (const signal of signals) {
    if (signal.aborted) first.abort(signal.reason);
    signal.addEventListener("abort", () => first.abort(signal.reason), { signal: first.signal });
  }
  return first.signal;
}

export function timeout(ms: number): AbortSignal {
  const late = new AbortController();
  setTimeout(() => late.abort(new DOMException("The time is up.", "TimeoutError")), ms);
  return late.signal;
}
