// The members of the realm, and the addresses at which other devices reach them.

import { type Answered, useAnswer } from "./answer.ts";
import type { Schemas } from "./operations.ts";

type Members = Schemas["MemberList"];

export function useMembers(): Answered<Members> {
  return useAnswer("query:member.list.v1");
}

/** Whether only the machine itself reaches `HOST` or `HOST:PORT`. */
export function isLoopback(address: string): boolean {
  return /^(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/.test(address);
}

/** The origin at which a phone opens the page. Null if there is none, undefined until the node has answered. */
export function usePhoneOrigin(): string | null | undefined {
  const { value, error } = useMembers();
  if (!isLoopback(location.host)) return location.origin;
  if (value === null && error === null) return undefined;
  const address = value?.members.map(({ labels }) => labels.https).find((it) => it !== undefined);
  return address === undefined ? null : `https://${address}`;
}
