import { type Answered, useAsked } from "../../answer.ts";
import { Away, call } from "../../api.ts";
import { type Health, stateOf, summaryOf } from "../../capsules/health.ts";
import type { Answers, Report } from "../../capsules/types.ts";
import { to } from "../../route.ts";

const STATUS = "query:capsule.status.v1";
const HEALTH = "query:capsule.health.v1";
/** Each question goes to all members. */
const LINE_EVERY_MS = 15_000;

/** Copies are filled without an entry in the log, so the answer ages. */
export function useStore(everyMs: number): Answered<Answers<Report>> {
  return useAsked(STATUS, () => call<Answers<Report>>(STATUS), { everyMs, ages: true });
}

export function useHealth(everyMs: number): Answered<Health> {
  return useAsked(HEALTH, () => call<Health>(HEALTH), { everyMs, ages: true });
}

/** The capsules on the first page, if there are any. */
export function StoreLine() {
  const { value, error } = useHealth(LINE_EVERY_MS);
  const summary = value && summaryOf(value);
  if (!summary || (error && !(error instanceof Away))) return null;
  return (
    <p class="more">
      <a href={to.store}>The store</a>: {summary} {stateOf(value)[1]}
    </p>
  );
}
