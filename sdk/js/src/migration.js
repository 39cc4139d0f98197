// Lets `migrate` go on over many entries, each with fresh fuel. If a step fails, all steps are undone.

import { host, wanted } from "./host.js";

wanted.full = true;

/** What the previous step gave to `continueAt`; null in the first step. */
export function cursor() {
  return host().steps.cursor() ?? null;
}

/** Asks for another step, unless `next` is null. So it takes the `next` of a page as it is. */
export function continueAt(next) {
  if (next !== null) host().steps.continueAt(next);
}
