// Ends an instance after a failure. Imported inside a component only.

import wasi from "wasi:cli/exit@0.2.12";

/** Traps, without a line in the log. `builder/trap.js` makes a trap of the call. */
export function trap() {
  wasi.exit({ tag: "err" });
}
