import { access } from "./access.ts";
import { call, isKind } from "./api.ts";
import { refusal, signOut } from "./session.ts";

const UNCONFIRMED =
  "You may still be signed in to apps. To sign out of them, clear this browser's cookies.";

/** Signs out of the page at once. Only the node can end the sessions of apps, since their cookies are out of reach. */
export function signOutWithApps(): void {
  if (access.value?.mayVisitApps ?? true) {
    call("action:app.sign_out.v1").catch((error) => {
      // A node without the operation has no apps.
      if (!isKind(error, "not-found")) refusal.value ??= UNCONFIRMED;
    });
  }
  signOut(null);
}
