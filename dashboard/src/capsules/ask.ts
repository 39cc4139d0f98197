// Repeated questions about files and the store. Copies are filled without an entry in the log, so the answers age.

import { useState } from "preact/hooks";
import { type Answered, usePolled } from "../answer.ts";
import { call, isDenied, needsUpgrade } from "../api.ts";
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

/** Polls without showing the answer of an earlier visit, which may have a photo that has been hidden since. */
export function useFresh<T>(question: string, get: () => Promise<T>, everyMs: number): T | null {
  const [value, setValue] = useState<T | null>(null);
  const ask = async () => {
    setValue(await get());
    return null;
  };
  const { error } = usePolled(question, ask, { everyMs });
  return isDenied(error) || needsUpgrade(error) ? null : value;
}
