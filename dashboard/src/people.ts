// People, and their tokens in words.

import { Access, type Grant, useAccess } from "./access.ts";
import { type Answered, useAnswer, usePolled } from "./answer.ts";
import { call } from "./api.ts";
import type { Schemas } from "./operations.ts";

export const ADD = "action:person.add.v1";
const LIST = "query:person.list.v1";
export const DAY_SECONDS = 86_400;
/** The token of the machine itself. */
const LOCAL = "local";

type Listed = Schemas["Listed"];
export type Person = Schemas["PersonShown"];

export interface Holder extends Listed {
  /** Its own grants, and those of its roles. */
  grants: Grant[];
}

/** All tokens but that of the machine itself, which nobody can take back. */
export function useHolders(): Answered<Holder[]> {
  return usePolled("holders", holders);
}

export async function holders(): Promise<Holder[]> {
  const [{ tokens }, { grants }, { members }] = await Promise.all([
    call("query:token.list.v1"),
    call("query:grant.list.v1"),
    call("query:role.list.v1"),
  ]);
  const withGrants = (token: Listed) => {
    const roles = members.filter(({ key }) => key === token.key).map(({ role }) => `role:${role}`);
    const subjects = [`key:${token.key}`, ...roles];
    return { ...token, grants: grants.filter(({ subject }) => subjects.includes(subject)) };
  };
  return tokens.filter(({ name }) => name !== LOCAL).map(withGrants);
}

export function rightsOf({ grants }: Holder): string {
  const access = new Access({ grants });
  if (access.may("grant")) return "Has full access";
  const folders = access.foldersIn("/");
  if (folders.length === 0) return grants.length > 0 ? "Has custom access" : "Has no access";
  const verb = folders.every((it) => access.may("put", it)) ? "Can view and change" : "Can view";
  const place = folders.includes("/") ? "the files" : folders.join(", ");
  return `${verb} ${place}${access.may("log_read") ? ", and can read the log" : ""}`;
}

/** The people whom the token may see. Null until the node has answered. */
export function usePeople(): Person[] | null {
  return useAnswer(LIST).value?.people ?? null;
}

/** The person who is signed in. A guest and the machine itself are none. */
export function useYou(): Person | undefined {
  const { mayConnect, mayVisitApps, managesNode } = useAccess();
  const asks = (mayConnect || mayVisitApps) && !managesNode;
  const { value } = usePolled(`${LIST} ${asks}`, async () => (asks ? call(LIST) : null));
  return value?.people.find((person) => person.is_you);
}
