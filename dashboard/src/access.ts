// The grants of the token. They only decide what the page offers: the node checks each request.

import { useEffect } from "preact/hooks";
import { usePolled } from "./answer.ts";
import { call } from "./api.ts";
import { Cell, useCell } from "./cell.ts";
import type { Schemas } from "./operations.ts";

const OWN = "query:access.key.v1";
const POLL_EVERY_MS = 2_000;

export type Grant = Schemas["Grant"];

type Rights = Pick<Schemas["KeyAccess"], "grants"> & Partial<Schemas["KeyAccess"]>;

/** Changes below this path are reserved for owners: a grant for a shorter prefix does not reach it. */
export const SETTINGS = "/.althing";
/** The caller `local` is offered all parts. An observer shows them without a grant, and a member names the missing one. */
const LOOKING = ["status", "get", "list", "programs", "members", "log_read", "jobs.read"];

export class Access {
  /** Without `rights`, the page offers everything. */
  constructor(private readonly rights: Rights | null) {}

  /** Whether a grant covers `method` at `path`. It is a method of `sys`, or `PROGRAM/METHOD`. */
  may(method: string, path = ""): boolean {
    if (this.rights === null) return true;
    const isReserved = ["put", "delete"].includes(method) && covers(SETTINGS, path);
    return this.prefixes(method).some(
      (prefix) => covers(prefix, path) && (!isReserved || covers(SETTINGS, prefix)),
    );
  }

  maySomewhere(method: string): boolean {
    return this.prefixes(method).length > 0;
  }

  /** Whether the token is that of the caller `local`. */
  get managesNode(): boolean {
    return this.rights === null || this.rights.manages_node === true;
  }

  /** The private folders that the token may see, each with its final slash. */
  get privateFolders(): string[] {
    const folders = (this.rights?.private ?? []).map((prefix) => prefix.replace(/\/?$/, "/"));
    return folders.filter((folder) => folder.startsWith("/") && !OF_NO_FILES.test(folder));
  }

  isPrivate(path: string): boolean {
    return this.privateFolders.some((folder) => path.startsWith(folder));
  }

  /** True for owners even if there is no app. */
  get mayVisitApps(): boolean {
    return this.maySomewhere("app/visit");
  }

  /** Guests, who neither write nor see the house, cannot have a device password. */
  get mayConnect(): boolean {
    return this.home !== null && (this.may("status") || this.maySomewhere("put"));
  }

  /** Whether the token may make other tokens. */
  get mayAdmit(): boolean {
    return ["grants", "grant", "role_add"].every((method) => this.may(method));
  }

  /** Whether the token may share `folder` by a link. The top has the readings and the settings too. */
  mayShare(folder: string): boolean {
    const isOfFiles = folder !== "/" && !OF_NO_FILES.test(folder);
    const isAllowed =
      this.may("grant") || this.sharing.some((it) => covers(it.prefix ?? "", folder));
    return isOfFiles && isAllowed && this.may("get", folder);
  }

  /** The grants by which an owner lets this token share. */
  get sharing(): Grant[] {
    return this.rights?.grants.filter((it) => it.program === "sys" && names(it, "share")) ?? [];
  }

  /** The folder of a link to selected files. Its lists show only those files, and it has no search. */
  get browsed(): string | null {
    const grant = this.rights?.grants.find((it) => names(it, "browse"));
    return grant?.prefix?.replace(/\/?$/, "/") ?? null;
  }

  /** The topmost folders within `folder` that the token may list, in order. */
  foldersIn(folder: string): string[] {
    if (this.may("list", folder)) return [folder];
    const { browsed } = this;
    if (browsed !== null)
      return [folder.startsWith(browsed) ? folder : browsed].filter((it) => it.startsWith(folder));
    const all = new Set(this.prefixes("list").map((prefix) => prefix.replace(/\/?$/, "/")));
    const within = [...all].filter((it) => it.startsWith(folder) && !OF_NO_FILES.test(it)).sort();
    return within.filter((it) => !within.some((other) => other !== it && it.startsWith(other)));
  }

  /** The folder that leads to all files of the token. Null if it may list none. */
  get home(): string | null {
    const [first = null, second] = this.foldersIn("/");
    return second === undefined ? first : "/";
  }

  private prefixes(name: string): string[] {
    const [program, method] = name.includes("/") ? name.split("/") : ["sys", name];
    if (this.managesNode && (program === "node" || LOOKING.includes(name))) return [""];
    const isFor = (grant: Grant) =>
      ["*", program].includes(grant.program) &&
      grant.method.split("|").some((own) => own === "*" || own === method);
    return this.rights?.grants.filter(isFor).map(({ prefix }) => prefix ?? "") ?? [""];
  }
}

/** These paths have the readings and the settings. */
const OF_NO_FILES = /^\/(readings|readings-history|commands|page|\.althing)\//;

/** Whether `grant` spells `method` out. A star does not stand for the marks of shared links. */
export function names(grant: Grant, method: string): boolean {
  return grant.method.split("|").includes(method);
}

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
    access.value = new Access(value);
  }, [value, hasFailed]);
}

export function useAccess(): Access {
  return useCell(access) ?? new Access(null);
}
