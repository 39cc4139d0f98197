import { useAccess } from "../../access.ts";
import { to } from "../../route.ts";

export function ConnectLine() {
  const access = useAccess();
  // Guests, who neither write nor see the house, cannot have a device password.
  if (access.home === null || !(access.may("status") || access.maySomewhere("put"))) return null;
  return (
    <p class="more">
      <a href={to.connect}>Phones and computers</a>: Back up a camera roll, or add a network drive.
    </p>
  );
}
