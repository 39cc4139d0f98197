// Questions about the store. Copies are filled without an entry in the log, so the answers age.

import { type Answered, useAsked } from "../answer.ts";
import { call } from "../api.ts";
import type { Health } from "./health.ts";
import type { Answers, Report } from "./types.ts";

const STATUS = "query:capsule.status.v1";
const HEALTH = "query:capsule.health.v1";

export function useStore(everyMs: number): Answered<Answers<Report>> {
  return useAsked(STATUS, () => call<Answers<Report>>(STATUS), { everyMs, ages: true });
}

export function useHealth(everyMs: number): Answered<Health> {
  return useAsked(HEALTH, () => call<Health>(HEALTH), { everyMs, ages: true });
}
