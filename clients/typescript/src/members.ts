// The members that a client knows, and which of them it asks next.

import { readFileSync } from "node:fs";
import { createSecureContext } from "node:tls";
import { type Identity, isEncrypted, type Settings } from "./connection.js";
import { invalid } from "./error.js";
import { Member } from "./member.js";
import { contactsIn } from "./token.js";

const MEMBERS_MAX = 64;
/** Only the caller may choose plain HTTP. */
const MEMBER_URL = /^https:\/\/([\w.-]+|\[[0-9a-fA-F:.]+\])(:\d{1,5})?$/;

export interface Options {
  /** Like `http://127.0.0.1:3000`. */
  url: string;
  token: string;
  /** File with the certificates (PEM) to trust for `https://`, such as the realm's authority. */
  caFile?: string;
  /** How long a living node may be silent, in milliseconds. Default: 60,000. */
  timeoutMs?: number;
}

/** Without `url`, a client starts with the members that its token names. */
export type OptionalUrl = Omit<Options, "url"> & { url?: string };

/** The node at `url`, and the members that the token leads to. */
export class Members {
  /** The member that served last, or else the first one. */
  usual: Member;
  readonly settings: Settings;
  private readonly known = new Map<string, Member>();
  private readonly url: string | undefined;
  private readonly realm: string | undefined;

  constructor({ url, token, caFile, timeoutMs = 60_000 }: OptionalUrl) {
    const contacts = contactsIn(token);
    const named = usable(contacts?.urls ?? []);
    // A token that names no member may be one that only a single node accepts.
    this.realm = named.length > 0 ? contacts?.realm : undefined;
    this.url = url?.replace(/\/$/, "");
    const first = this.url ?? named[0];
    if (first === undefined) {
      throw invalid(
        "token: names no member, as when all nodes listen only on loopback; give the url of a " +
          "node too, or copy the whole line that `althing token new` printed",
      );
    }
    const trust =
      caFile === undefined ? undefined : createSecureContext({ ca: readFileSync(caFile) });
    this.settings = { token: token.trim(), trust, timeoutMs };
    this.usual = this.add(first);
    for (const each of named) this.add(each);
  }

  /** The first member that has not failed, or else the one whose failure is the oldest. */
  next(tried: ReadonlyMap<string, unknown>): Member | undefined {
    const left = [...this.known.values()].filter(({ url }) => !tried.has(url));
    return left.sort((one, other) => one.failedAt - other.failedAt)[0];
  }

  served(member: Member): void {
    member.failedAt = 0;
    this.usual = member;
  }

  /** Puts `member` last, under each of its addresses. */
  failed(member: Member): void {
    for (const other of this.known.values()) {
      if (other.ownUrl === member.ownUrl) other.failedAt = performance.now();
    }
  }

  /** Takes over the list of a member that TLS has verified. Members that have left drop out. */
  private learn(teller: string, identity: Identity): void {
    if (identity.realm !== this.realm || !Array.isArray(identity.members)) return;
    const urls = usable(identity.members.map((member) => member?.url));
    if (urls.length === 0) return;
    urls.push(...usable([identity.realm_url]));
    const stay = new Set([this.url, teller, ...urls]);
    for (const url of this.known.keys()) {
      if (!stay.has(url)) this.known.delete(url);
    }
    for (const url of urls) this.add(url);
  }

  private add(url: string): Member {
    // The caller vouches for `url`, whatever the token says.
    const realm = url === this.url ? undefined : this.realm;
    const greeting = { realm, learn: (identity: Identity) => this.learn(url, identity) };
    // Plain HTTP proves nothing, and stays on this machine, where the dead refuse connections.
    const isGreeted = this.realm !== undefined && isEncrypted(url);
    const member =
      this.known.get(url) ?? new Member(url, this.settings, isGreeted ? greeting : undefined);
    this.known.set(url, member);
    return member;
  }
}

function usable(urls: unknown[]): string[] {
  const isUsable = (url: unknown): url is string =>
    typeof url === "string" && MEMBER_URL.test(url) && URL.canParse(url);
  return urls.filter(isUsable).slice(0, MEMBERS_MAX);
}
