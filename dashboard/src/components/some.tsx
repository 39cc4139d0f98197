import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { number } from "../words.ts";

interface Props<T> {
  items: readonly T[];
  /** The number of items at the start. */
  first: number;
  /** The items in the plural, for the button. */
  noun: string;
  children: (shown: T[]) => ComponentChildren;
}

const STEP = 50;

/** The beginning of a long list, and a button for more. */
export function Some<T>({ items, first, noun, children }: Props<T>) {
  const [most, setMost] = useState(first);
  return (
    <>
      {children(items.slice(0, most))}
      {items.length > most && (
        <button type="button" class="quiet" onClick={() => setMost(most + STEP)}>
          More {noun} ({number(items.length - most)})
        </button>
      )}
    </>
  );
}
