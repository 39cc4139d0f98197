import { useCell } from "../cell.ts";
import { refusers } from "../moving/acceptance.ts";
import { isKnownToMembers, isRemote } from "../moving/addresses.ts";
import { hasOtherMembers, identity } from "../moving/identity.ts";
import { reachesOthers } from "../moving/move.ts";
import { server } from "../moving/server.ts";
import { plain } from "../words.ts";

/** Names the member that the page has moved to: devices and settings differ between machines. */
export function Moved() {
  const at = useCell(server);
  if (at.isOwnOrigin) return null;
  return (
    <p class="soft moved">This page has moved to the machine at {new URL(at.origin).hostname}.</p>
  );
}

/** Why a page whose member is away has not moved to another one. */
export function WhyNotMoved() {
  const told = useCell(identity);
  const hasReached = useCell(reachesOthers);
  if (!isRemote() || !hasOtherMembers()) return null;
  if (refusers.size > 0) {
    return (
      <span>
        The other machines do not accept this sign-in. It is for one machine only, or it has ended.
      </span>
    );
  }
  if (hasReached || !told?.authority_id) return <span>No other machine answers either.</span>;
  if (!isKnownToMembers() && told.realm_url) {
    return (
      <span>
        From this address, the page cannot move to another machine. At home, open{" "}
        {plain(told.realm_url)}.
      </span>
    );
  }
  return (
    <span>
      The page could not move to another machine. For that, this device must be in the home network
      and have the house's certificate installed. The end of this page says how.
    </span>
  );
}
