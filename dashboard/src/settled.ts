// The second half of a double click or double tap must not act on what the first has brought up.

import { useEffect, useState } from "preact/hooks";

/** The longest pause that systems take for a double click by default. */
export const DOUBLE_CLICK_MS = 500;

/** False for a moment after the component has appeared, and after each change of `subject`. */
export function useSettled(subject: unknown = null): boolean {
  const [settled, setSettled] = useState<{ on: unknown } | null>(null);
  useEffect(() => {
    const timer = setTimeout(() => setSettled({ on: subject }), DOUBLE_CLICK_MS);
    return () => clearTimeout(timer);
  }, [subject]);
  return settled !== null && Object.is(settled.on, subject);
}
