// The only place where the page reads the words of an error. A program's error is its own text and has no cause,
// and the programs that released SDKs have built keep this wording.

import { isKind } from "./api.ts";

/** The methods that a program lists when it is called with an unknown one. */
export function methodsListedIn(error: Error): string[] {
  if (!isKind(error, "guest-failed")) return [];
  const [, list = ""] = /unknown method .*; there is (.+)$/s.exec(error.message) ?? [];
  return [...list.matchAll(/`([^`]+)`/g)].map(([, method = ""]) => method);
}
