import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

export async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const end = Date.now() + 120_000;
  while (!(await holds())) {
    assert.ok(Date.now() < end, `${what} did not come`);
    await pause(100);
  }
}
