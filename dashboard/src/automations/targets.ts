// The devices that a rule would switch, so that the form can ask about them before the node has seen the rule.

import type { Device } from "../devices.ts";
import type { Command, Inputs } from "../switches.ts";
import { OPERATIONS } from "./draft.ts";
import type { Action, AutomationDevice, Rule } from "./types.ts";

export interface Target extends AutomationDevice {
  command: Command;
  /** False for an announced switch, which is recorded when the rule is saved. */
  isRecorded: boolean;
}

type Recorded = Pick<Device, "name" | "command" | "safe" | "rules">;

export function targetsOf(rule: Rule, recorded: Recorded[], recordable: Inputs): Target[] {
  const known: Target[] = recorded.map(({ name, command, safe, rules }) => {
    const others = rules.map(({ automation }) => automation).filter((it) => it !== rule.name);
    return { name, command, safe, other_rules: others, isRecorded: true };
  });
  for (const [name, { command }] of Object.entries(recordable)) {
    if (command) known.push({ name, command, safe: null, other_rules: [], isRecorded: false });
  }
  const { on, off } = messagesOf(rule);
  const targets = [...on, ...off].flatMap((message) => {
    const matching = known.filter((target) => isFor(message, target));
    // Of two inputs with the same commands, only one can have a safe state.
    return matching.find(({ safe }) => safe !== null) ?? matching[0] ?? [];
  });
  return [...new Set(targets)];
}

/** How much depends on what a rule says about a silent sensor. */
export type SilentChoice = "needless" | "optional" | "needed";

export function silentChoiceOf(rule: Rule, targets: Target[]): SilentChoice {
  if (rule.when.kind !== "limit") return "needless";
  const isUnknown = (message: Action) => !targets.some((target) => isFor(message, target));
  if (messagesOf(rule).off.some(isUnknown)) return "needed";
  const areGuarded = targets.every(({ safe }) => safe === "on" || safe === "off");
  return targets.length > 0 && areGuarded ? "needless" : "optional";
}

function messagesOf({ on, also_on = [], off, also_off = [] }: Rule) {
  const isMessage = ({ operation }: Action) => operation === OPERATIONS.publish;
  return {
    on: [on, ...also_on].filter(isMessage),
    off: off ? [off, ...also_off].filter(isMessage) : [],
  };
}

/** Like the node, this ignores the letter case of a command. */
function isFor({ input }: Action, { command: { topic, on, off } }: Target): boolean {
  const payload = String(input.payload).toLowerCase();
  return input.topic === topic && [on, off].some((word) => word.toLowerCase() === payload);
}
