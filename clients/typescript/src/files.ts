// Files on their way to and from a node. Only a few pieces of a file are in memory at a time.

import { randomBytes } from "node:crypto";
import { createReadStream, createWriteStream, type Stats } from "node:fs";
import { open, realpath, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { PassThrough } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { Connection } from "./connection.js";
import type { components } from "./document.js";
import { AlthingError, invalid } from "./error.js";
import { perform } from "./failover.js";
import type { Members } from "./members.js";

/** The bytes of a file: a local path, a `Blob`, or a stream of Node.js or of the web. */
export type Source = string | Blob | AsyncIterable<Uint8Array>;
/** Where a file goes: a local path, or a stream of Node.js. */
export type Target = string | NodeJS.WritableStream;

export interface GetOptions {
  /** Leaves out the transforms of the folder's policy. */
  raw?: boolean;
}

export interface PutOptions extends GetOptions {
  /** Like `image/jpeg`. Default: the type of a `Blob`, or else the node goes by the file's name. */
  contentType?: string;
}

/** A file that has arrived in full. */
export interface Downloaded {
  contentType: string;
  /** In bytes. */
  size: number;
}

export type Stored = components["schemas"]["Concluded"];

interface Content {
  pieces(): AsyncIterable<Uint8Array>;
  /**
   * With the size, the node can refuse a file that will not fit before it is sent. Only content that
   * has one can be read twice.
   */
  size?: number;
}

/** Stores `source`. It starts again only if the member cannot have got all of it. */
export async function put(
  members: Members,
  path: string,
  source: Source,
  options: PutOptions,
): Promise<Stored> {
  const route = routeOf(path, options);
  const headers = typeHeader(options.contentType ?? (source instanceof Blob ? source.type : ""));
  const { pieces, size } = typeof source === "string" ? await localFile(source) : contentOf(source);
  if (size !== undefined) headers["content-length"] = String(size);
  const isSentInFull = ({ uploaded }: Connection, body: PassThrough) =>
    size === undefined ? body.readableEnded : (uploaded ?? 0) >= size;
  let body = bodyOf(pieces());
  try {
    return await perform(members, {
      async send(member, connection) {
        if (body.readableDidRead) {
          body.destroy();
          body = bodyOf(pieces());
        }
        const stored = await connection.json({ method: "PUT", path: route, headers, body });
        member.keep(connection);
        return stored as Stored;
      },
      // An error of the source is none of the member, even if it comes from another client.
      isFaultOfMember: (error) => error.kind === "unavailable" && error !== body.errored,
      mayHaveHappened: (connection) => isSentInFull(connection, body),
      mayRepeat: (connection) =>
        size === undefined ? connection.uploaded === undefined : !isSentInFull(connection, body),
    });
  } finally {
    body.destroy();
  }
}

/** Reads `pieces` from now on, so that their errors have a listener while the node decides. */
function bodyOf(pieces: AsyncIterable<Uint8Array>): PassThrough {
  const body = new PassThrough();
  // The errors reach the request through `body`.
  pipeline(pieces, body).catch(() => {});
  return body;
}

/** Fetches a file. It starts again only if no byte of the failed attempt stays in `target`. */
export async function get(
  members: Members,
  path: string,
  target: Target,
  options: GetOptions,
): Promise<Downloaded> {
  const route = routeOf(path, options);
  if (typeof target !== "string") return getInto(members, route, target);
  const old = await stat(target).catch(() => undefined);
  // A rename would replace a pipe or a device, such as /dev/null.
  if (old && !old.isFile()) return getInto(members, route, createWriteStream(target));
  return perform(members, {
    async send(member, connection) {
      const downloaded = nothingYet();
      await replace(target, old, download(connection, route, downloaded));
      member.keep(connection);
      return downloaded;
    },
  });
}

async function getInto(
  members: Members,
  route: string,
  target: NodeJS.WritableStream,
): Promise<Downloaded> {
  const downloaded = nothingYet();
  // A failed attempt must not destroy the target, so it gets the pieces only once they flow.
  async function* pieces(): AsyncGenerator<Buffer, void, void> {
    const { member, connection, first, rest } = await perform(members, {
      async send(member, connection) {
        const rest = download(connection, route, downloaded);
        return { member, connection, first: await rest.next(), rest };
      },
    });
    let isWhole = false;
    try {
      if (!first.done) yield first.value;
      yield* rest;
      isWhole = true;
    } catch (error) {
      if (error instanceof AlthingError) members.failed(member);
      throw error;
    } finally {
      if (isWhole) member.keep(connection);
      else connection.close();
    }
  }
  await pipeline(pieces(), target);
  return downloaded;
}

function nothingYet(): Downloaded {
  return { contentType: "application/octet-stream", size: 0 };
}

/** The pieces of the file at `route`. `downloaded` describes what has arrived. */
async function* download(
  connection: Connection,
  route: string,
  downloaded: Downloaded,
): AsyncGenerator<Buffer, void, void> {
  const answer = await connection.open({ method: "GET", path: route });
  downloaded.contentType = answer.headers["content-type"] ?? downloaded.contentType;
  for await (const piece of connection.receive(answer)) {
    downloaded.size += piece.length;
    yield piece;
  }
}

/** Where the node serves the file at `path`. */
function routeOf(path: string, { raw }: GetOptions): string {
  const [parts, shown] = [path.split("/"), JSON.stringify(path)];
  // `URL` would resolve `.` and `..`, and the request would reach another file.
  if (!path.startsWith("/") || path.endsWith("/") || parts.includes(".") || parts.includes("..")) {
    throw invalid(
      `path ${shown}: must start with /, end with a name, and have no part . or ..; ` +
        "write it like /photos/a.jpg",
    );
  }
  if (/\p{Surrogate}/u.test(path)) {
    throw invalid(`path ${shown}: is not valid Unicode; choose another name`);
  }
  return `/v1/capsules${parts.map(encodeURIComponent).join("/")}${raw ? "?raw=true" : ""}`;
}

function typeHeader(type: string): Record<string, string> {
  if (/[^ -~]/.test(type)) {
    throw invalid(`content type ${JSON.stringify(type)}: is not valid; write it like image/jpeg`);
  }
  return type === "" ? {} : { "content-type": type };
}

function contentOf(source: Blob | AsyncIterable<Uint8Array>): Content {
  return source instanceof Blob
    ? { pieces: () => source.stream(), size: source.size }
    : { pieces: () => source };
}

async function localFile(name: string): Promise<Content> {
  const { size } = await stat(name);
  // Pipes and the files in /proc report 0.
  if (size === 0) return { pieces: () => createReadStream(name) };
  return { pieces: () => exactly(size, name), size };
}

/** The first `size` bytes, because the node expects as many as were announced. */
async function* exactly(size: number, name: string): AsyncGenerator<Buffer, void, void> {
  const file = createReadStream(name, { end: size - 1 });
  yield* file;
  if (file.bytesRead < size) {
    throw invalid(`file ${name}: shrank while it was being sent; send it again`);
  }
}

/** Writes a file that takes the place of `target` only when it has all of `pieces`. */
async function replace(
  target: string,
  old: Stats | undefined,
  pieces: AsyncIterable<Buffer>,
): Promise<void> {
  const whole = old ? await realpath(target) : target;
  const partial = join(dirname(whole), `.althing-${randomBytes(8).toString("hex")}.part`);
  const file = await open(partial, "wx");
  try {
    if (old) await file.chmod(old.mode);
    for await (const piece of pieces) await file.appendFile(piece);
    await file.sync();
    await rename(partial, whole);
  } finally {
    await file.close();
    await rm(partial, { force: true });
  }
}
