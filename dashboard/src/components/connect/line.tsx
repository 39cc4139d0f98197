import { useAccess } from "../../access.ts";
import { to } from "../../route.ts";

export function ConnectLine() {
  if (!useAccess().mayConnect) return null;
  return (
    <p class="more">
      <a href={to.connect}>Phones and computers</a>: Back up a camera roll, or add a network drive.
    </p>
  );
}
