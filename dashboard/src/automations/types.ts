// Short names for the generated types of automations.

import type { Input, Schemas } from "../operations.ts";

export type Action = Schemas["ActionInput"];
export type When = Schemas["WhenInput"];
/** A rule as the page sends it. A rule that the node returns fits this type too. */
export type Rule = RuleFields & { when: When; on: Action };
type RuleFields = Omit<Input<"action:automation.set.v1">, "replace" | "revision" | "devices">;
export type AutomationEvent = Schemas["AutomationEvent"];
export type Automation = Schemas["Automation"];
export type Trial = Schemas["AutomationTrial"];
export type AutomationDevice = Schemas["AutomationDevice"];
export type Condition = NonNullable<Rule["only_if"]>;
export type Weekday = NonNullable<Rule["days"]>[number];
