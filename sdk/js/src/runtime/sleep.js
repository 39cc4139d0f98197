// The interpreter has no timers, so the SDK waits with WASI.

import clock from "wasi:clocks/monotonic-clock@0.2.12";

/** Blocks for `ms` milliseconds. */
export function sleep(ms) {
  const timer = clock.subscribeDuration(Math.ceil(ms * 1e6));
  timer.block();
  timer[Symbol.dispose]();
}
