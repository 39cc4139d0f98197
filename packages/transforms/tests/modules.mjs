// The modules in target/transforms, called as a host calls them. `cargo xtask guests` builds them.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { crc32, deflateSync, gunzipSync, gzipSync, inflateSync } from "node:zlib";

const CHUNK_BYTES_MAX = 64 * 1024;
const MEMORY_BYTES_MAX = 256 * 1024 * 1024;

/**
 * Runs `input` through a fresh instance of the transform `name`.
 *
 * @param {string} name
 * @param {Uint8Array} input
 * @param {{ args?: Record<string, string>, chunkBytes?: number }} [options]
 * @returns {Buffer}
 */
function run(name, input, { args, chunkBytes = CHUNK_BYTES_MAX } = {}) {
  const file = new URL(`../../../target/transforms/${name}.wasm`, import.meta.url);
  // Without imports: a module that has some fails here.
  const guest = new WebAssembly.Instance(new WebAssembly.Module(readFileSync(file))).exports;

  /** Copies bytes into a buffer of the guest. */
  const give = (bytes) => {
    const ptr = guest.alloc(bytes.length) >>> 0;
    // The memory may have grown, and is then another object.
    new Uint8Array(guest.memory.buffer).set(bytes, ptr);
    return ptr;
  };
  /** Copies an output, and frees it unless it is the buffer `input`. */
  const take = (output, input) => {
    const [ptr, length] = [Number(output >> 32n & 0xffff_ffffn), Number(output & 0xffff_ffffn)];
    const bytes = Buffer.from(new Uint8Array(guest.memory.buffer, ptr, length));
    if (ptr !== input) guest.dealloc(ptr, length);
    return bytes;
  };

  if (args) {
    const json = Buffer.from(JSON.stringify(args));
    const ptr = give(json);
    guest.configure(ptr, json.length);
    guest.dealloc(ptr, json.length);
  }
  const outputs = [];
  for (let at = 0; at < input.length; at += chunkBytes) {
    const chunk = input.subarray(at, at + chunkBytes);
    const ptr = give(chunk);
    outputs.push(take(guest.process(ptr, chunk.length), ptr));
    guest.dealloc(ptr, chunk.length);
  }
  if (guest.finish) outputs.push(take(guest.finish()));
  const memoryBytes = guest.memory.buffer.byteLength;
  assert.ok(memoryBytes <= MEMORY_BYTES_MAX, `${name} took ${memoryBytes} bytes, more than a host gives`);
  return Buffer.concat(outputs);
}

test("uppercase changes the letters of ASCII alone", () => {
  const every = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)).subarray(7);
  const expected = every.map((byte) => (byte >= 0x61 && byte <= 0x7a ? byte - 32 : byte));
  assert.deepEqual(run("uppercase", every), Buffer.from(expected));
  const long = Buffer.alloc(CHUNK_BYTES_MAX + 1, "a");
  assert.deepEqual(run("uppercase", long), Buffer.alloc(long.length, "A"));
});

test("lines ends every line with LF, wherever a chunk ends", () => {
  const cases = [
    ["", ""],
    ["a\r\nb\rc\nd", "a\nb\nc\nd"],
    ["\r\r\n\n\r", "\n\n\n\n"],
    ["\r\n\r\n", "\n\n"],
    ["a\r", "a\n"],
  ];
  for (const [input, expected] of cases) {
    for (const chunkBytes of [1, 2, 3, 100]) {
      assert.equal(run("lines", Buffer.from(input), { chunkBytes }).toString(), expected);
    }
  }
  // A full chunk after a CR: the output is longer than the chunk.
  const full = Buffer.concat([Buffer.alloc(CHUNK_BYTES_MAX, "\r"), Buffer.alloc(CHUNK_BYTES_MAX, "a")]);
  const expected = Buffer.concat([Buffer.alloc(CHUNK_BYTES_MAX, "\n"), Buffer.alloc(CHUNK_BYTES_MAX, "a")]);
  assert.deepEqual(run("lines", full), expected);
});

test("filters of text refuse a picture and UTF-16", () => {
  for (const name of ["uppercase", "lines", "redact"]) {
    for (const input of [png(1, [[1, 2, 3, 4]]), Buffer.from("\ufeffa\r\n", "utf16le")]) {
      assert.throws(() => run(name, input), WebAssembly.RuntimeError, name);
    }
  }
});

test("gzip and gunzip agree with another implementation", () => {
  const text = Buffer.from("a line of many\n".repeat(100_000));
  const packed = run("gzip", text, { args: { level: "9" } });
  assert.ok(packed.length < text.length / 100, `${packed.length} bytes`);
  assert.deepEqual(gunzipSync(packed), text);
  const members = Buffer.concat([gzipSync(text), gzipSync(Buffer.from("the end"))]);
  assert.equal(run("gunzip", members).toString(), `${text}the end`);
  assert.throws(() => run("gunzip", members.subarray(0, -1)), WebAssembly.RuntimeError);
});

test("redact finds what lies across chunks", () => {
  const text = Buffer.from("jo@example.org paid with 4111 1111 1111 1111.");
  const expected = `${"*".repeat(14)} paid with ${"*".repeat(19)}.`;
  for (const chunkBytes of [1, 10, 100]) {
    assert.equal(run("redact", text, { chunkBytes }).toString(), expected);
  }
});

test("resize shrinks a JPEG and traps when it is cut", () => {
  const photo = readFileSync(new URL("../resize/tests/cmyk.jpg", import.meta.url));
  // The file is so small that a result needs this room.
  const small = run("resize", Buffer.concat([photo, Buffer.alloc(1000)]), { args: { width: "16" } });
  // The frame's segment has height and width.
  const frame = small.indexOf(Buffer.from([0xff, 0xc0]));
  assert.deepEqual([small.readUInt16BE(frame + 7), small.readUInt16BE(frame + 5)], [16, 8]);
  const cut = photo.subarray(0, -2);
  assert.throws(() => run("resize", cut, { args: { width: "16" } }), WebAssembly.RuntimeError);
  assert.throws(() => run("resize", photo), WebAssembly.RuntimeError, "a box is missing");
});

// A native test has a larger stack, so only this one shows that the tables of a profile fit.
test("resize converts inks through their profile", () => {
  const photo = readFileSync(new URL("../resize/tests/press.jpg", import.meta.url));
  const small = run("resize", photo, { args: { width: "128" } });
  assert.equal(small.readUInt16BE(small.indexOf(Buffer.from([0xff, 0xc0])) + 7), 128);
});

/** A grey progressive JPEG in 4:2:2. Its only scan has one bit for each block. */
function progressiveJpeg(width, height) {
  const word = (number) => [number >> 8, number & 255];
  const segment = (marker, data) => Buffer.from([0xff, marker, ...word(data.length + 2), ...data]);
  const blocks = 4 * Math.ceil(width / 16) * Math.ceil(height / 8);
  return Buffer.concat([
    Buffer.from([0xff, 0xd8]),
    segment(0xdb, [0, ...Array(64).fill(1)]),
    segment(0xc2, [8, ...word(height), ...word(width), 3, 1, 0x21, 0, 2, 0x11, 0, 3, 0x11, 0]),
    segment(0xc4, [0, 1, ...Array(15).fill(0), 0]),
    segment(0xda, [3, 1, 0, 2, 0, 3, 0, 0, 0, 0]),
    Buffer.alloc(Math.ceil(blocks / 8)),
    Buffer.from([0xff, 0xd9]),
  ]);
}

test("resize has the memory for an upright progressive JPEG of 48 megapixels", () => {
  const small = run("resize", progressiveJpeg(6000, 8000), { args: { width: "1600" } });
  assert.equal(small.readUInt16BE(small.indexOf(Buffer.from([0xff, 0xc0])) + 7), 1600);
});

/** An unpacked PNG whose rows all have these pixels: red, green, blue, opacity. */
function png(height, pixels) {
  const part = (type, data) => {
    const body = Buffer.concat([Buffer.from(type), data]);
    const numbers = Buffer.alloc(8);
    numbers.writeUInt32BE(data.length);
    numbers.writeUInt32BE(crc32(body), 4);
    return Buffer.concat([numbers.subarray(0, 4), body, numbers.subarray(4)]);
  };
  const head = Buffer.from([0, 0, 0, 0, 0, 0, 0, 0, 8, 6, 0, 0, 0]);
  head.writeUInt32BE(pixels.length);
  head.writeUInt32BE(height, 4);
  const row = Buffer.from([0, ...pixels.flat()]);
  const rows = deflateSync(Buffer.concat(Array(height).fill(row)), { level: 0 });
  const signature = Buffer.from("\x89PNG\r\n\x1a\n", "latin1");
  return Buffer.concat([signature, part("IHDR", head), part("IDAT", rows), part("IEND", Buffer.alloc(0))]);
}

/** The first row of a PNG with four channels. Above it there is nothing, so its filter looks to the left only. */
function firstRow(file) {
  const width = file.readUInt32BE(16);
  const data = [];
  for (let at = 8; at < file.length; at += 12 + file.readUInt32BE(at)) {
    const isData = file.toString("latin1", at + 4, at + 8) === "IDAT";
    if (isData) data.push(file.subarray(at + 8, at + 8 + file.readUInt32BE(at)));
  }
  const [filter, ...row] = inflateSync(Buffer.concat(data)).subarray(0, 1 + 4 * width);
  for (let at = 4; at < row.length; at += 1) {
    const left = row[at - 4];
    row[at] = (row[at] + [0, left, 0, left >> 1, left][filter]) & 255;
  }
  return row;
}

// Compilers have narrowed numbers wrongly for WebAssembly alone, which a native test does not see.
test("resize keeps the colours of transparent pixels", () => {
  const colours = [[200, 100, 50, 255], [200, 100, 50, 128], [10, 250, 30, 60], [90, 170, 250, 254]];
  const pixels = colours.flatMap((colour) => Array(100).fill(colour));
  const row = firstRow(run("resize", png(40, pixels), { args: { width: "80" } }));
  for (const [n, colour] of colours.entries()) {
    const found = row.slice(4 * (20 * n + 10), 4 * (20 * n + 11));
    const isClose = found.every((value, channel) => Math.abs(value - colour[channel]) <= 2);
    assert.ok(isClose, `${colour} became ${found}`);
  }
});
