// A value that components read and everything else may set.

import { useEffect, useState } from "preact/hooks";

export class Cell<T> {
  private readonly readers = new Set<() => void>();

  constructor(private current: T) {}

  get value(): T {
    return this.current;
  }

  set value(next: T) {
    if (Object.is(next, this.current)) return;
    this.current = next;
    for (const read of [...this.readers]) read();
  }

  /** Calls `read` after each change, until the function that it returns is called. */
  watch(read: () => void): () => void {
    this.readers.add(read);
    return () => this.readers.delete(read);
  }
}

/** The value of `cell`; the component is drawn again when it changes. */
export function useCell<T>(cell: Cell<T>): T {
  const [, redraw] = useState({});
  const seen = cell.value;
  useEffect(() => {
    const stop = cell.watch(() => redraw({}));
    // It may have changed between drawing and now.
    if (!Object.is(seen, cell.value)) redraw({});
    return stop;
  }, [cell]);
  return seen;
}
