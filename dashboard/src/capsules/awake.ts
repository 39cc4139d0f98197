// A phone stops the page when its screen goes dark.

/** Keeps the screen on until the returned function is called. */
export function keepAwake(): () => void {
  let held: Promise<WakeLockSentinel | null> | undefined;
  const release = () => void held?.then((lock) => lock?.release());
  // The browser drops the lock whenever the page is hidden.
  const request = () => {
    if (document.visibilityState !== "visible") return;
    release();
    held = navigator.wakeLock?.request("screen").catch(() => null);
  };
  request();
  document.addEventListener("visibilitychange", request);
  return () => {
    document.removeEventListener("visibilitychange", request);
    release();
  };
}
