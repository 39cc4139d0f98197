import { Cell, useCell } from "../cell.ts";

const SHOWN_MS = 4_000;

const announced = new Cell<{ text: string } | null>(null);

/** Says that a change has succeeded. The message outlasts the form or the screen that made it. */
export function announce(text: string): void {
  const own = { text };
  announced.value = own;
  setTimeout(() => {
    if (announced.value === own) announced.value = null;
  }, SHOWN_MS);
}

export function Announcement() {
  const current = useCell(announced);
  return <div aria-live="polite">{current && <p class="announcement">{current.text}</p>}</div>;
}
