// The tokens of people and of shared folders, in words.

import { Access, type Grant } from "./access.ts";
import { type Answered, usePolled } from "./answer.ts";
import { call } from "./api.ts";
import type { Schemas } from "./operations.ts";

export const ISSUE = "action:token.issue.v1";
export const DAY_SECONDS = 86_400;
/** The role that names a token has 64 letters at most. A number may follow the name. */
const NAME_LETTERS_MAX = 48;

type Listed = Schemas["Listed"];

export interface Holder extends Listed {
  /** Its own grants, and those of its roles. */
  grants: Grant[];
}

/** All tokens but that of the machine itself, which nobody can take back. */
export function useHolders(): Answered<Holder[]> {
  return usePolled("holders", holders);
}

async function holders(): Promise<Holder[]> {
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
  return tokens.filter(({ name }) => name !== "local").map(withGrants);
}

/** The folder of a token that is a shared link, with its final slash. */
export function sharedFolder({ grants }: Holder): string | null {
  const [first, other] = grants;
  if (first === undefined || other !== undefined) return null;
  const isLink = first.method.split("|").includes("present");
  return isLink ? (first.prefix ?? "").replace(/\/?$/, "/") : null;
}

export function rightsOf({ grants }: Holder): string {
  const access = new Access(grants);
  if (access.may("grant")) return "Has full access";
  const folders = access.foldersIn("/");
  if (folders.length === 0) return grants.length > 0 ? "Has custom access" : "Has no access";
  const verb = folders.every((it) => access.may("put", it)) ? "Can view and change" : "Can view";
  const place = folders.includes("/") ? "the files" : folders.join(", ");
  return `${verb} ${place}${access.may("log_read") ? ", and can read the log" : ""}`;
}

/** The name that the realm takes for `typed`. Empty if `typed` has no Latin letter. */
export function tokenName(typed: string): string {
  const bare = typed.toLowerCase().replaceAll("ß", "ss").normalize("NFKD").replace(/\p{M}/gu, "");
  const joined = bare.replace(/[^a-z0-9]+/g, "-").replace(/^[^a-z]+/, "");
  return joined.slice(0, NAME_LETTERS_MAX).replace(/-$/, "");
}

/** `name`, with a number if another token has it. */
export function freeName(name: string, others: Holder[]): string {
  let free = name;
  for (let n = 2; others.some((other) => other.name === free); n += 1) free = `${name}-${n}`;
  return free;
}
