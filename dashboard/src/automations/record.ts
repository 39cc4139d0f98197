// Records the switches that a rule uses, so that the page shows their state and can switch them by hand.

import { call } from "../api.ts";
import { keepTitles } from "../mqtt.ts";
import { OPERATIONS } from "./draft.ts";
import type { Devices } from "./offers.ts";
import type { Rule } from "./types.ts";

/** The rule works without this, and its author may lack the right to record. So this never fails. */
export async function recordSwitches(rule: Rule, { recorded, announced }: Devices): Promise<void> {
  const messages = [rule.on, rule.off].flatMap((action) =>
    action?.operation === OPERATIONS.publish ? [action.input] : [],
  );
  for (const [name, entity] of Object.entries(announced)) {
    const { input } = entity;
    if (!input?.command || Object.hasOwn(recorded, name)) continue;
    const { topic, on, off } = input.command;
    const isUsed = messages.some(
      (message) => message.topic === topic && (message.payload === on || message.payload === off),
    );
    if (!isUsed) continue;
    await call("action:mqtt.add.v1", { name, ...input }).then(
      () => keepTitles({ [name]: entity }),
      () => {},
    );
  }
}
