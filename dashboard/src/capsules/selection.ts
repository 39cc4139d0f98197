import { useRef, useState } from "preact/hooks";

interface Item {
  path: string;
}

export interface Selection {
  paths: ReadonlySet<string>;
  set: (items: Item[], isSelected: boolean) => void;
  /** With Shift, all items from the one that was toggled last follow along. */
  toggle: (items: Item[], at: number, event: { shiftKey: boolean }) => void;
  end: () => void;
}

/** `selection` is null until the person begins to select. */
export function useSelection(): { selection: Selection | null; begin: () => void } {
  const [paths, setPaths] = useState<ReadonlySet<string> | null>(null);
  const anchor = useRef<string | null>(null);
  const set: Selection["set"] = (items, isSelected) =>
    setPaths((last) => {
      const next = new Set(last);
      for (const { path } of items) {
        if (isSelected) next.add(path);
        else next.delete(path);
      }
      return next;
    });
  const toggle: Selection["toggle"] = (items, at, { shiftKey }) => {
    const found = shiftKey ? items.findIndex(({ path }) => path === anchor.current) : -1;
    const from = found < 0 ? at : found;
    anchor.current = items[at]?.path ?? "";
    set(items.slice(Math.min(from, at), Math.max(from, at) + 1), !paths?.has(anchor.current));
  };
  const end = () => {
    anchor.current = null;
    setPaths(null);
  };
  return { selection: paths && { paths, set, toggle, end }, begin: () => setPaths(new Set()) };
}
