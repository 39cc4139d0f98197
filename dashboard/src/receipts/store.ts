// The receipts and the search of this tab. Both stay while the person looks at one receipt.

import { useEffect } from "preact/hooks";
import { Cell, useCell } from "../cell.ts";
import { Mirror, type Mirrored } from "../mirror.ts";
import { FOLDER, type Receipt, receiptOf } from "./receipt.ts";
import type { Search } from "./search.ts";

const current = new Cell(new Mirror(FOLDER, receiptOf));
export const search = new Cell<Search>({ text: "", period: "" });

export function forgetReceipts(): void {
  current.value = new Mirror(FOLDER, receiptOf);
  search.value = { text: "", period: "" };
}

/** All files of the folder. A hidden tab does not follow them. */
export function useReceipts(): Mirrored<Receipt> {
  const mirror = useCell(current);
  useEffect(() => {
    let stop = new AbortController();
    const restart = () => {
      stop.abort();
      stop = new AbortController();
      if (document.visibilityState === "visible") void mirror.follow(stop.signal);
    };
    restart();
    document.addEventListener("visibilitychange", restart);
    return () => {
      document.removeEventListener("visibilitychange", restart);
      stop.abort();
    };
  }, [mirror]);
  return useCell(mirror.shown);
}
