// The tree in memory. Keys and entries share it, as in a realm.

import { createHash } from "node:crypto";
import { posix } from "node:path";
import { AlthingError } from "../../page/error.js";
import { encode } from "../../utf8.js";
import { fromBase64, toBase64 } from "../base64.js";
import { PIECE_BYTES_MAX } from "../client.js";

/** The clock starts at 2026-01-01, and each action takes a millisecond. */
const START_US = 1_767_225_600_000_000;

/** Files, uploads, and the changes of the running operation. A file with a `contentType` is a capsule. */
export class Tree {
  files = new Map();
  uploads = new Map();
  /** The number of actions so far. */
  index = 0;
  writer = "";
  changes = [];

  /** The file with this path or UUID. */
  find(entry) {
    const file =
      this.files.get(rooted(entry)) ?? [...this.files.values()].find(({ id }) => id === entry);
    if (file === undefined) throw refusal("not-found", `entry ${entry}: does not exist`);
    return file;
  }

  /** The paths that begin with `prefix`, in a node's order. */
  below(prefix) {
    return [...this.files.keys()].filter((path) => path.startsWith(prefix)).sort(compare);
  }

  /** `wanted`, or the first numbered path that is free. */
  free(wanted, onConflict) {
    let path = rooted(wanted);
    const ending = posix.extname(path);
    const stem = path.slice(0, path.length - ending.length);
    for (let number = 2; this.files.has(path); number += 1) {
      if (onConflict !== "rename") throw refusal("conflict", `entry ${path}: exists`);
      path = `${stem}-${number}${ending}`;
    }
    return path;
  }

  /** Gives `path` new content. */
  write(path, data, contentType) {
    const id = `00000000-0000-0000-0000-${this.index.toString(16).padStart(12, "0")}`;
    const fresh = { id, created: this.index, metadata: {}, sidecars: new Map() };
    const file = this.files.get(path) ?? fresh;
    this.files.set(path, Object.assign(file, { path, data, contentType, revision: this.index }));
    return this.note(file, "written");
  }

  remove(file) {
    this.files.delete(file.path);
    return this.note(file, "deleted");
  }

  /** Records a change. A key without a slash in front is outside the tree, and has no events. */
  note({ id, path }, kind, sidecar = null) {
    const { index, writer } = this;
    const change = { type: "change", kind, id, path, writer, index, sidecar };
    if (path.startsWith("/")) this.changes.push(change);
    return { id, path, index };
  }

  /** The bytes of an input, in one of their three forms. */
  receive(path, input) {
    if (["data", "data_base64", "upload"].filter((name) => name in input).length > 1) {
      throw refusal("invalid", "input: has its bytes in two fields; leave one out");
    }
    const { upload } = input;
    return upload ? this.take(path, upload.name, upload.size) : bytesIn(input, "data");
  }

  keep(path, name, data) {
    this.uploads.set(`${name} ${rooted(path)}`, data);
  }

  /** Ends an upload. */
  take(path, name, size) {
    const key = `${name} ${rooted(path)}`;
    const data = this.uploads.get(key);
    this.uploads.delete(key);
    if (data !== undefined && data.length === size) return data;
    throw refusal("conflict", `upload ${name} for ${path}: does not have ${size} bytes`);
  }
}

/** A file as the operations describe it. */
export function shown({ id, path, name, entryType, data, contentType, revision, metadata }) {
  return {
    id,
    path,
    name: name ?? posix.basename(path),
    entry_type: entryType ?? (contentType ? "file" : "value"),
    size: data.length,
    hash: hash(data),
    revision,
    metadata,
    ...(contentType && { content_type: contentType, modified_us: timeUs(revision) }),
  };
}

/** The field `name`, or `name_base64`. */
export function bytesIn(input, name) {
  return name in input ? encode(input[name]) : fromBase64(input[`${name}_base64`] ?? "");
}

/** The part of `data` that a read asks for. */
export function piece(data, { offset = 0, length = PIECE_BYTES_MAX }) {
  const end = offset + bounded("length", length, PIECE_BYTES_MAX);
  const next = end < data.length ? end : undefined;
  return { data_base64: toBase64(data.subarray(offset, end)), hash: hash(data), next };
}

export function bounded(name, number, most) {
  if (number >= 1 && number <= most) return number;
  throw refusal("invalid", `${name} ${number}: use 1 to ${most}`);
}

export function checkRevision(revision, { if_revision = revision }) {
  if (if_revision === revision) return;
  throw refusal("conflict", `entry: has revision ${revision}, not ${if_revision}`);
}

/** A node sorts by bytes, and JavaScript by units of UTF-16. */
export const compare = (a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b));
export const refusal = (kind, message) => new AlthingError({ kind, message });
export const timeUs = (index) => START_US + index * 1_000;
export const rooted = (path) => `/${path.replace(/^\//, "")}`;
/** `path` with a slash at each end. */
export const folder = (path) => `${rooted(path).replace(/\/+$/, "")}/`;

/** A node uses BLAKE3, which Node.js has not. */
const hash = (data) => createHash("sha256").update(data).digest("hex");
