// Reports an exception that the author did not mean to throw.

import { outcomeOf } from "./errors.js";
import { host } from "./host.js";
import { framesOf } from "./stack.js";

/** Logs the error and its stack, one line at a time. */
export function logDefect(error, stackLevel = "error") {
  for (const line of outcomeOf(error).split("\n")) host().log("error", line);
  for (const frame of framesOf(error)) host().log(stackLevel, frame);
}
