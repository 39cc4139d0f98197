// The grants of the token. They only decide what the page offers: the node checks each request.

import { useEffect } from "preact/hooks";
import { usePolled } from "./answer.ts";
import { call } from "./api.ts";
import { Cell, useCell } from "./cell.ts";
import type { Schemas } from "./operations.ts";

const OWN = "query:access.key.v1";
const POLL_EVERY_MS = 10_000;

export type Grant = Schemas["Grant"];

export class Access {
  /** Without `grants`, the page offers everything. */
  constructor(private readonly grants: Grant[] | null) {}

  /** Whether a grant covers this method of `sys` at `path`. */
  may(method: string, path = ""): boolean {
    return this.prefixes(method).some((prefix) => covers(prefix, path));
  }

  /** Whether the token may make other tokens. */
  get mayAdmit(): boolean {
    return ["grants", "grant", "role_add"].every((method) => this.may(method));
  }

  /** Whether the token may share `folder` by a link. The top has the readings and the settings too. */
  mayShare(folder: string): boolean {
    const isOfFiles = folder !== "/" && !OF_NO_FILES.test(folder);
    return isOfFiles && this.mayAdmit && this.may("get", folder);
  }

  /** The topmost folders within `folder` that the token may list, in order. */
  foldersIn(folder: string): string[] {
    if (this.may("list", folder)) return [folder];
    const all = new Set(this.prefixes("list").map((prefix) => prefix.replace(/\/?$/, "/")));
    const within = [...all].filter((it) => it.startsWith(folder) && !OF_NO_FILES.test(it)).sort();
    return within.filter((it) => !within.some((other) => other !== it && it.startsWith(other)));
  }

  /** The folder that leads to all files of the token. Null if it may list none. */
  get home(): string | null {
    const [first = null, second] = this.foldersIn("/");
    return second === undefined ? first : "/";
  }

  private prefixes(method: string): string[] {
    const isFor = (grant: Grant) =>
      ["*", "sys"].includes(grant.program) &&
      grant.method.split("|").some((own) => own === "*" || own === method);
    return this.grants?.filter(isFor).map(({ prefix }) => prefix ?? "") ?? [""];
  }
}

/** These paths have the readings and the settings. */
const OF_NO_FILES = /^\/(readings|readings-history|commands|page|\.althing)\//;

function covers(prefix: string, path: string): boolean {
  return prefix === "" || path === prefix || path.startsWith(prefix.replace(/\/?$/, "/"));
}

/** Null until the node has answered. */
export const access = new Cell<Access | null>(null);

/** Keeps `access` up to date while the calling component is shown. */
export function useFollowedAccess(): void {
  const ask = () => call(OWN);
  const { value, error } = usePolled(OWN, ask, { everyMs: POLL_EVERY_MS });
  const hasFailed = error !== null;
  useEffect(() => {
    if (value === null && !hasFailed) return;
    // A node in trouble may not answer this query, but its page must still open.
    access.value = new Access(value === null || value.manages_node ? null : value.grants);
  }, [value, hasFailed]);
}

export function useAccess(): Access {
  return useCell(access) ?? new Access(null);
}
