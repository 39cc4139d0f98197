// The client: operations, and bytes of any size through payloads of a limited size.

import { joined } from "../bytes.js";
import { AlthingError } from "../page/error.js";
import { bytesOf, encode } from "../utf8.js";
import { fromBase64, toBase64 } from "./base64.js";

/** A node reads no larger piece. Larger pieces of an upload would only cost memory. */
export const PIECE_BYTES_MAX = 1 << 20;
/** Room in a reply for the other fields of a piece. */
const PIECE_FRAME_BYTES = 256;
/** Bytes for a query are sent for this path. */
export const SCRATCH = "/.althing/scratch";

/** Gives the result of `run`, or `undefined` if a call in it is `not-found`. Other errors stay. */
export function optional(run) {
  try {
    return run();
  } catch (error) {
    if (error instanceof AlthingError && error.kind === "not-found") return undefined;
    throw error;
  }
}

/** `host.call(operation, payload)` gives the reply or throws an `AlthingError`. `host.sleep(ms)` blocks. */
export class Client {
  #host;

  constructor(host, config) {
    this.#host = host;
    this.config = config;
  }

  call(operation, input = {}) {
    const payload = JSON.stringify(input);
    let patienceMs = this.config.limits.wall_ms_max / 2;
    for (;;) {
      try {
        return JSON.parse(this.#host.call(operation, payload));
      } catch (error) {
        // After `unavailable`, an action may have taken effect. So only `exhausted` is repeated.
        if (error.kind !== "exhausted" || error.retryAfterMs === undefined) throw error;
        const pauseMs = Math.max(error.retryAfterMs, 1);
        patienceMs -= pauseMs;
        if (patienceMs < 0) throw error;
        this.#host.sleep(pauseMs);
      }
    }
  }

  callWith(operation, input, data) {
    const bytes = bytesOf(data);
    if (bytes.length <= this.#roomIn(input)) {
      return this.call(operation, { ...input, data_base64: toBase64(bytes) });
    }
    const name = this.#upload(this.#uploadPath(operation, input), bytes);
    return this.call(operation, { ...input, upload: { name, size: bytes.length } });
  }

  content(entry) {
    return joined(this.contentInPieces(entry));
  }

  *contentInPieces({ path, content_type }) {
    if (typeof content_type === "string") {
      yield* this.#pieces(path, "query:capsule.read.v1", { path });
      return;
    }
    const item = this.call("query:kv.get.v1", { key: path });
    if (typeof item.capsule_bytes === "number") throw changed(path);
    yield item.value ? encode(item.value) : fromBase64(item.value_base64 ?? "");
  }

  readCapsule(path) {
    return joined(this.#pieces(path, "query:capsule.read.v1", { path }));
  }

  putCapsule(path, data) {
    const bytes = bytesOf(data);
    const upload = this.#upload(path, bytes);
    this.call("action:capsule.put.v1", { path, upload, size: bytes.length });
  }

  readSidecar(entry, name, writer) {
    const subject = `sidecar "${name}" of ${entry}`;
    return joined(this.#pieces(subject, "query:vdfs.read_sidecar.v1", { entry, name, writer }));
  }

  writeSidecar(entry, name, data) {
    this.callWith("action:vdfs.write_sidecar.v1", { entry, name }, data);
  }

  notify(webhook, text, idempotencyKey) {
    this.call("action:alarm.notify.v1", { webhook, text, idempotency_key: idempotencyKey });
  }

  publishMqtt(topic, payload) {
    this.call("action:mqtt.publish.v1", { topic, payload });
  }

  demand(device, state) {
    this.call("action:switch.demand.v1", { name: device, state });
  }

  *#pieces(subject, operation, input) {
    const length = pieceBytes(room(this.config.limits.reply_bytes_max, PIECE_FRAME_BYTES));
    let version;
    for (let offset = 0; typeof offset === "number"; ) {
      const piece = this.call(operation, { ...input, offset, length });
      version ??= piece.hash;
      if (piece.hash !== version) throw changed(subject);
      yield fromBase64(piece.data_base64);
      offset = piece.next;
    }
  }

  #uploadPath(operation, { entry, path }) {
    if (operation.startsWith("query:")) return SCRATCH;
    if (operation !== "action:vdfs.write_sidecar.v1") return path;
    return `${this.call("query:vdfs.get_entry.v1", { entry }).path}/.vdfs`;
  }

  #upload(path, bytes) {
    // In a reload, two instances have one key. Their uploads for one path must not mix.
    const upload = `sdk-${Math.random().toString(36).slice(2)}`;
    // No offset has more digits than the size.
    const step = pieceBytes(this.#roomIn({ path, upload, offset: bytes.length }));
    // An empty upload must begin, too.
    for (let offset = 0; offset < (bytes.length || 1); offset += step) {
      const data_base64 = toBase64(bytes.subarray(offset, offset + step));
      this.call("action:capsule.append.v1", { path, upload, offset, data_base64 });
    }
    return upload;
  }

  /** The number of bytes that fit into a further field `data_base64` of `input`. */
  #roomIn(input) {
    const used = encode(JSON.stringify({ ...input, data_base64: "" })).length;
    return room(this.config.limits.payload_bytes_max, used);
  }
}

/** The number of bytes whose base64 fits into the rest of `limit`. */
function room(limit, used) {
  return Math.floor(Math.max(limit - used, 0) / 4) * 3;
}

/** Without any room, the host's error names the limit. */
function pieceBytes(room) {
  return Math.max(1, Math.min(room, PIECE_BYTES_MAX));
}

function changed(subject) {
  const message = `${subject}: changed during the read; read it again`;
  return new AlthingError({ kind: "conflict", message });
}
