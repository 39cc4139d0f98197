// The tokens of people and of shared folders, in words.

import { Access, type Grant } from "./access.ts";
import { type Answered, useAsked } from "./answer.ts";
import { call } from "./api.ts";

export const ISSUE = "action:token.issue.v1";
export const DAY_SECONDS = 86_400;
/** The role that names a token has 64 letters at most. A number may follow the name. */
const NAME_LETTERS_MAX = 48;

/** `action:token.issue.v1` */
export interface Issued {
  name: string;
  token: string;
}

interface Listed {
  name: string;
  key: string;
  /** 0: never. Null: the token may do nothing. */
  ends_us: number | null;
  has_ended: boolean;
}

export interface Holder extends Listed {
  /** Its own grants, and those of its roles. */
  grants: Grant[];
}

/** All tokens but that of the machine itself, which nobody can take back. */
export function useHolders(): Answered<Holder[]> {
  return useAsked("holders", holders);
}

async function holders(): Promise<Holder[]> {
  const [{ tokens }, { grants }, { members }] = await Promise.all([
    call<{ tokens: Listed[] }>("query:token.list.v1"),
    call<{ grants: (Grant & { subject: string })[] }>("query:grant.list.v1"),
    call<{ members: { role: string; key: string }[] }>("query:role.list.v1"),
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
  const [{ method = "", prefix = "" } = {}, other] = grants;
  const isLink = other === undefined && method.split("|").includes("present");
  return isLink ? prefix.replace(/\/?$/, "/") : null;
}

export function rightsOf({ grants }: Holder): string {
  const access = new Access(grants);
  if (access.may("grant")) return "May do everything";
  const folders = access.foldersIn("/");
  if (folders.length === 0) return grants.length > 0 ? "Has special rights" : "May do nothing";
  const verb = folders.every((it) => access.may("put", it)) ? "Sees and changes" : "Sees";
  const place = folders.includes("/") ? "the files" : folders.join(", ");
  return `${verb} ${place}${access.may("log_read") ? ", and reads the log" : ""}`;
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
