// Uploads that a closed tab left behind. Safari on iOS closes a tab without asking.
//
// Each tab stores how many files it has not added, and holds a lock of the same name for as long as it lives. It
// stores no names, because somebody else may use the browser next.

import { Cell } from "../cell.ts";
import { uploads } from "./uploads.ts";

const PREFIX = "althing.unfinished.";

/** The number of files that each closed tab did not add, by its key in the storage. */
export const unfinished = new Cell<Record<string, number>>({});

export function trackUnfinished(): void {
  const ownKey = PREFIX + crypto.getRandomValues(new Uint32Array(2)).join("-");
  let hasLock = false;
  uploads.watch(() => {
    const open = uploads.value.filter(({ state }) => state !== "done" && state !== "left-out");
    withStorage((storage) => {
      if (open.length === 0) return storage.removeItem(ownKey);
      if (!hasLock) void navigator.locks.request(ownKey, () => new Promise(() => {}));
      hasLock = true;
      storage.setItem(ownKey, String(open.length));
    });
  });
  withStorage((storage) => {
    for (const key of Object.keys(storage).filter((it) => it.startsWith(PREFIX))) {
      void navigator.locks.request(key, () => {
        unfinished.value = { ...unfinished.value, [key]: Number(storage.getItem(key)) || 0 };
      });
    }
  });
}

export function dismissUnfinished(): void {
  for (const key of Object.keys(unfinished.value)) withStorage((it) => it.removeItem(key));
  unfinished.value = {};
}

function withStorage(use: (storage: Storage) => void): void {
  try {
    use(localStorage);
  } catch {
    // Uploads must work in a browser that keeps nothing.
  }
}
