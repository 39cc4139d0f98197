// Capsules in memory, with the rules of a node.

import { createHash } from "node:crypto";
import { HANDLES_MAX } from "../capsules.js";
import { ContractError } from "../errors.js";
import { bytesOf } from "../utf8.js";

/** The capsules of a realm. A program reaches no path before it has a grant. */
export class Capsules {
  /** For the host: `{ path, content }` by id. A capsule that a program wrote has no path. */
  versions = new Map();
  /** For the host: ids by path. */
  paths = new Map();
  /** For the host: by program, the number of holds of each id. */
  holds = new Map();
  /** For the host: `{ program, method, prefix }`. */
  grants = [];
  /** For the host: the prefixes with `on-read` transforms. */
  onRead = [];

  /** Stores a new capsule at `path`, and gives its id. */
  put(path, content) {
    this.paths.set(path, this.add(path, bytesOf(content)));
    return this.paths.get(path);
  }

  /** Deletes `path`; true if the path was there. A held capsule stays. */
  delete(path) {
    return this.paths.delete(path);
  }

  /** Gives `program` the grant `sys/get` on `prefix`. */
  grant(program, prefix) {
    this.grants.push({ program, method: "sys/get", prefix });
  }

  /** Gives `program` the grant `sys/get_raw` on `prefix`. */
  grantRaw(program, prefix) {
    this.grants.push({ program, method: "sys/get_raw", prefix });
  }

  /** Gives `prefix` a policy with `on-read` transforms, so that `open` needs `grantRaw` there. */
  transformOnRead(prefix) {
    this.onRead.push(prefix);
  }

  /** The content at a path, or of a held capsule with this id; else null. */
  content(capsule) {
    return this.versions.get(this.#find(capsule))?.content.slice() ?? null;
  }

  /** The ids that `program` holds, each with its number of holds. */
  held(program) {
    return Object.fromEntries(this.holds.get(program) ?? []);
  }

  /** For the host: stores a version, and gives its id. */
  add(path, content) {
    const id = createHash("sha256").update(String(this.versions.size)).digest("hex");
    this.versions.set(id, { path, content: Uint8Array.from(content) });
    return id;
  }

  /** For the host: the id of a capsule that an instruction names. */
  idOf(capsule) {
    return this.#find(capsule) ?? refuse(capsule, "not in this test realm; put it first", "not-found");
  }

  /** For the host: a function that brings back the holds of now. */
  saved() {
    const holds = structuredClone(this.holds);
    return () => (this.holds = holds);
  }

  #find(capsule) {
    const isHeld = [...this.holds.values()].some((ids) => ids.has(capsule));
    return isHeld ? capsule : this.paths.get(capsule);
  }
}

/**
 * The interface `capsules` for one call of `program`. Of the rules, `isEntry` is true inside an instruction
 * or a migration, and `named` has the ids that the instruction names. A plain instruction has no such list.
 */
export class CallCapsules {
  #store;
  #program;
  #rules;
  #handles = new Map();
  #next = 0;

  constructor(store, program, rules) {
    this.#store = store;
    this.#program = program;
    this.#rules = rules;
  }

  stat(capsule) {
    return this.#count(this.#reach(capsule), 0);
  }

  hold(capsule) {
    this.#checkWrites("capsules.hold");
    return this.#count(this.#reach(capsule), 1);
  }

  release(id) {
    this.#checkWrites("capsules.release");
    this.#count(this.#held(id), -1);
  }

  open(capsule) {
    const id = this.#reach(capsule);
    if (this.#rules.isEntry && !this.#rules.named?.includes(id)) {
      refuse(capsule, "the instruction does not name it; use `callWith`", "denied");
    }
    const { path, content } = this.#store.versions.get(id);
    if (path !== null && this.#store.onRead.some((prefix) => isBelow(prefix, path))) {
      this.#checkGrant("sys/get_raw", path);
    }
    return this.#add({ content, position: 0 });
  }

  read(reader, length) {
    const place = this.#handle(reader);
    const piece = place.content.slice(place.position, place.position + length);
    place.position += piece.length;
    return piece;
  }

  seek(reader, offset) {
    this.#handle(reader).position = offset;
  }

  close(handle) {
    this.#handle(handle);
    this.#handles.delete(handle);
  }

  create() {
    this.#checkWrites("capsules.create");
    if (this.#rules.named === undefined) {
      const text = "a new capsule: only an instruction with capsules writes one; use `callWith`";
      throw new ContractError(text, "denied");
    }
    return this.#add({ pieces: [] });
  }

  write(writer, bytes) {
    this.#handle(writer).pieces.push(Buffer.from(bytes));
  }

  finish(writer) {
    const content = Buffer.concat(this.#handle(writer).pieces);
    this.close(writer);
    return this.#count(this.#store.add(null, content), 1);
  }

  /** Changes the holds of `id` by `change`, and describes the capsule. */
  #count(id, change) {
    const own = this.#store.holds.get(this.#program) ?? new Map();
    const holds = (own.get(id) ?? 0) + change;
    if (holds === 0) own.delete(id);
    else own.set(id, holds);
    this.#store.holds.set(this.#program, own);
    return { id, size: this.#store.versions.get(id).content.length, holds };
  }

  #held(id) {
    if (!/^[0-9a-f]{64}$/i.test(id)) refuse(id, "is no id of 64 hexadecimal digits", "invalid");
    if (this.#store.holds.get(this.#program)?.has(id)) return id;
    return refuse(id, "this program does not hold it", "not-found");
  }

  /** The id of the capsule that the program means by a path or an id. */
  #reach(capsule) {
    if (!capsule.startsWith("/")) return this.#held(capsule);
    this.#checkGrant("sys/get", capsule);
    return this.#store.paths.get(capsule) ?? refuse(capsule, "not found", "not-found");
  }

  #checkGrant(method, path) {
    const allows = (grant) =>
      grant.program === this.#program && grant.method === method && isBelow(grant.prefix, path);
    if (!this.#store.grants.some(allows)) {
      refuse(path, `program:${this.#program} lacks the grant ${method} there`, "denied");
    }
  }

  #checkWrites(what) {
    if (this.#rules.readOnly) {
      throw new ContractError(`${what}: a query cannot change anything`, "denied");
    }
  }

  #add(handle) {
    if (this.#handles.size >= HANDLES_MAX) {
      const text = `${HANDLES_MAX} readers and writers are open already; close one`;
      throw new ContractError(text, "exhausted");
    }
    this.#handles.set(++this.#next, handle);
    return this.#next;
  }

  #handle(number) {
    if (this.#handles.has(number)) return this.#handles.get(number);
    throw new ContractError(`handle ${number}: not open in this call`, "invalid");
  }
}

function refuse(capsule, reason, kind) {
  throw new ContractError(`capsule ${capsule}: ${reason}`, kind);
}

/** A prefix matches whole names: `/a` covers `/a/b`, but not `/ab`. */
function isBelow(prefix, path) {
  return path === prefix || path.startsWith(prefix.endsWith("/") ? prefix : `${prefix}/`);
}
