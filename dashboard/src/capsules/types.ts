// The answers of the operations on capsules, as far as the page reads them.

export interface Capsule {
  path: string;
  id: string;
  size: number;
  hash?: string;
  content_type: string;
  metadata: Record<string, string>;
  modified_us: number;
  revision: number;
  encrypted: boolean;
  /** The transforms that a read runs. */
  transforms: string[];
  /** Absent until the transforms have run. */
  result?: { size: number };
  failure?: string;
}

/** `query:capsule.stat.v1` */
export interface Stat {
  capsule: Capsule;
  paths: string[];
}

/** `query:capsule.list.v1` */
export interface Listing {
  capsules: Capsule[];
  folders: string[];
  next?: string;
}

/** `query:policy.get.v1` */
export interface Rule {
  /** Empty where no policy is set. */
  prefix: string;
  policy: Policy;
}

export interface Policy {
  transform: Transform[];
  compression: string;
  encryption: string;
  dedupe: boolean;
  require_signature: boolean;
  trash?: string;
  placement?: { program: string; args: Record<string, string> };
}

export interface Transform {
  name: string;
  trigger: "on-read" | "on-write";
  args: Record<string, string>;
  /** A signature is `KEY:SIGNATURE`. */
  verification: { signature?: string };
}

export interface Publisher {
  key: string;
  name: string;
}

/** The answers of all members to one question. */
export interface Answers<T> {
  members: { member: number; answer: T | null; error: string | null }[];
}

/** A member's answer to `query:capsule.status.v1`. */
export interface Report {
  paths: number;
  bytes: number;
  keeps: boolean;
  /** Capsules of which a placement program has given this member copies or shards. */
  placed: number;
  trash_bytes: number;
  to_fill: number;
  to_measure: number;
  damaged: number;
  free_bytes: number | null;
  full: boolean;
  needs_import: boolean;
}

/** A member's answer to `action:capsule.verify.v1`. */
export interface Checked {
  bytes: number;
  mended: number;
  damaged: number;
  damaged_paths: string[];
}

/** A member's answer to `action:capsule.gc.v1`. */
export interface Collected {
  freed_bytes: number;
  kept_bytes: number;
}

/** An item of `query:trash.list.v1`. */
export interface Version {
  path: string;
  id: string;
  size: number;
  deleted_us: number;
  until_us: number;
  replaced: boolean;
}

/** The answer of an action on the trash. */
export interface TrashStep {
  capsules: number;
  skipped: number;
  next?: string;
}
