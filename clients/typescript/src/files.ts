// Files on their way to and from a node. Only a few pieces of a file are in memory at a time.

import { randomBytes } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { open, realpath, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { PassThrough } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { Connections } from "./connection.js";
import type { components } from "./document.js";
import { invalid } from "./error.js";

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
  pieces: AsyncIterable<Uint8Array>;
  /** With the size, the node can refuse a file that will not fit before it is sent. */
  size?: number;
}

export async function put(
  connections: Connections,
  path: string,
  source: Source,
  options: PutOptions,
): Promise<Stored> {
  const route = routeOf(path, options);
  const headers = typeHeader(options.contentType ?? (source instanceof Blob ? source.type : ""));
  const { pieces, size } = typeof source === "string" ? await localFile(source) : contentOf(source);
  if (size !== undefined) headers["content-length"] = String(size);
  // The source is read from now on, so that its errors have a listener while the node decides.
  // They reach the request through `body`.
  const body = new PassThrough();
  pipeline(pieces, body).catch(() => {});
  try {
    return (await connections.json({ method: "PUT", path: route, headers, body })) as Stored;
  } finally {
    body.destroy();
  }
}

export async function get(
  connections: Connections,
  path: string,
  target: Target,
  options: GetOptions,
): Promise<Downloaded> {
  const route = routeOf(path, options);
  const downloaded = { contentType: "application/octet-stream", size: 0 };
  async function* pieces(): AsyncGenerator<Buffer, void, void> {
    const answer = await connections.open({ method: "GET", path: route });
    downloaded.contentType = answer.headers["content-type"] ?? downloaded.contentType;
    for await (const piece of connections.receive(answer)) {
      downloaded.size += piece.length;
      yield piece;
    }
  }
  await (typeof target === "string" ? replace(target, pieces()) : pipeline(pieces(), target));
  return downloaded;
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
    ? { pieces: source.stream(), size: source.size }
    : { pieces: source };
}

async function localFile(name: string): Promise<Content> {
  const { size } = await stat(name);
  // Pipes and the files in /proc report 0.
  return size === 0 ? { pieces: createReadStream(name) } : { pieces: exactly(size, name), size };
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
async function replace(target: string, pieces: AsyncIterable<Buffer>): Promise<void> {
  const old = await stat(target).catch(() => undefined);
  // A rename would replace a pipe or a device, such as /dev/null.
  if (old && !old.isFile()) return pipeline(pieces, createWriteStream(target));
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
