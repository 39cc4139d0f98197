// Questions about the store. Copies are filled without an entry in the log, so the answers age.

import { type Answered, usePolled } from "../answer.ts";
import { call } from "../api.ts";
import type { Output } from "../operations.ts";
import type { Health } from "./health.ts";

const STATUS = "query:capsule.status.v1";
const HEALTH = "query:capsule.health.v1";

export function useStore(everyMs: number): Answered<Output<typeof STATUS>> {
  return usePolled(STATUS, () => call(STATUS), { everyMs, ages: true });
}

export function useHealth(everyMs: number): Answered<Health> {
  return usePolled(HEALTH, () => call(HEALTH), { everyMs, ages: true });
}
