// The answers of the operations on extensions, and their states in words.

import { type Answered, useAnswer } from "./answer.ts";
import { isDenied } from "./api.ts";
import type { Schemas } from "./operations.ts";
import type { Machine } from "./types.ts";
import { plain } from "./words.ts";

export type Permit = Schemas["Permit"];

export type Extension = Schemas["Extension"];
export type Instance = Schemas["InstanceShown"];
export type Version = Schemas["VersionShown"];
export type GrantRequest = Schemas["RequestShown"];
export type Called = Schemas["Called"];

/** For each state, the state of a machine whose dot looks the same, and the words. */
export const STATES: Record<Extension["state"], [dot: Machine["state"], words: string]> = {
  waiting: ["unfit", "is waiting for your approval"],
  starting: ["catching-up", "is starting"],
  running: ["well", "is running"],
  failing: ["away", "is failing"],
  disabled: ["catching-up", "is disabled"],
};

export function useExtension(name: string): Answered<Extension> {
  const { value, error } = useAnswer("query:extension.list.v1", {
    name,
  });
  return { value: isDenied(error) ? null : (value?.extensions[0] ?? null), error };
}

export function versionName({ version, id }: Version): string {
  return plain(version) || id.slice(0, 8);
}

export function lacksGrants({ active }: Extension): boolean {
  return active?.requests.some(({ granted }) => !granted) ?? false;
}

export function isAmong(permits: Permit[], permit: Permit): boolean {
  // The node writes the fields in one order.
  return permits.some((one) => JSON.stringify(one) === JSON.stringify(permit));
}
