// The recorded switches as the node sees them. The node decides their states and explains them.

import type { Access } from "./access.ts";
import type { Output } from "./operations.ts";
import { type Command, positionWords } from "./switches.ts";

export type Device = Output<"query:switch.show.v1">;
export type SafeState = NonNullable<Device["safe"]>;

export const SAFE_STATES: SafeState[] = ["on", "off", "none"];

export function safeWords(safe: Device["safe"], command: Command): string {
  if (safe == null) return "not named yet";
  return safe === "none" ? safe : positionWords(safe, command);
}

export function maySwitch(access: Access, { topic }: Command): boolean {
  return access.may("mqtt.publish", topic);
}

export function mayNameSafeState(access: Access, command: Command): boolean {
  return access.may("automation") && maySwitch(access, command);
}
