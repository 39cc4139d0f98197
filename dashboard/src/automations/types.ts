// Short names for the generated types of automations.

import type { Schemas } from "../operations.ts";

export type Action = Schemas["ActionInput"];
export type When = Schemas["WhenInput"];
/** A rule as the page sends it. A rule that the node returns fits this type too. */
export type Rule = Schemas["AutomationRuleInput"];
export type AutomationEvent = Schemas["AutomationEvent"];
export type Automation = Schemas["Automation"];
export type Trial = Schemas["AutomationTrial"];
export type AutomationDevice = Schemas["AutomationDevice"];
export type Condition = NonNullable<Rule["only_if"]>;
export type Weekday = NonNullable<Rule["days"]>[number];
