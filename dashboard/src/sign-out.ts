import { access } from "./access.ts";
import { call, isKind } from "./api.ts";
import type { Person } from "./people.ts";
import { refusal, signOut } from "./session.ts";

const UNCONFIRMED =
  "You may still be signed in to apps. To sign out of them, clear this browser's cookies.";
const STILL_LISTED = `The house has not confirmed the sign-out. ${UNCONFIRMED}`;

/**
 * Signs out of the page at once. Only the node can end the sessions of apps, since their cookies are out of reach.
 * A device ends with its sessions, but a first link stays valid: it may be open elsewhere too.
 */
export function signOutWithApps(you: Person | undefined): void {
  const device = you?.devices.find((it) => it.is_this && it.added_us);
  if (device) {
    call("action:person.sign_out.v1", { device: device.key }).catch(() => {
      refusal.value ??= STILL_LISTED;
    });
  } else if (access.value?.mayVisitApps ?? true) {
    call("action:app.sign_out.v1").catch((error) => {
      // A node without the operation has no apps.
      if (!isKind(error, "not-found")) refusal.value ??= UNCONFIRMED;
    });
  }
  signOut();
}
