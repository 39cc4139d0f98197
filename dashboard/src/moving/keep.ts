// Has the browser keep the page, so that a bookmark opens while the machine behind its address is dead.

import { isRemote } from "./addresses.ts";

export function keepPage(): void {
  if (!isRemote()) return;
  // A browser refuses this after a click through its warning. The page works without it.
  navigator.serviceWorker?.register("/sw.js").catch(() => {});
}
