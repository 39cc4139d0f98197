// The person who calls, from whichever device.

import { host, wanted } from "./host.js";

wanted.full = true;

/** `{ id, name }`, or null if a program calls. Store the id: the name may change. */
export function caller() {
  return host().people.caller() ?? null;
}

/** Whether the caller is a member of `role`. A program is in no role. */
export function hasRole(role) {
  return host().people.hasRole(role);
}
