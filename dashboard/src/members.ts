// The members of the realm, and the addresses at which other devices reach them.

import { type Answered, useAnswer, usePolled } from "./answer.ts";
import { call } from "./api.ts";
import { useCell } from "./cell.ts";
import { isKnownToMembers, isLoopback } from "./moving/addresses.ts";
import { identity } from "./moving/identity.ts";
import type { Schemas } from "./operations.ts";

const ADDRESS = "query:address.show.v1";

type Members = Schemas["MemberList"];

export function useMembers(): Answered<Members> {
  return useAnswer("query:member.list.v1");
}

/** The origin at which a phone opens the page. Null if there is none, undefined until the node has answered. */
export function usePhoneOrigin(): string | null | undefined {
  const told = useCell(identity);
  const isLocal = isLoopback(location.host);
  const { value, error } = usePolled(ADDRESS, async () => (isLocal ? call(ADDRESS) : null));
  if (isLocal) return value === null && error === null ? undefined : (value?.url ?? null);
  // An address that the members do not know, like a proxy's, is one that the owner has chosen.
  return (isKnownToMembers() && told?.realm_url) || location.origin;
}
