// A picture as the board's small display would show it.

import { crc32, deflateSync } from "node:zlib";

const [WIDTH, HEIGHT] = [128, 64];

/** Dots in a chequered frame, as a PNG of one bit a dot. */
export function picture(): Buffer {
  const line = (y: number) => {
    const isEdge = y < 8 || y >= HEIGHT - 8;
    const inside = Buffer.alloc(WIDTH / 8, isEdge ? (y % 2 ? 0xaa : 0x55) : 0x18);
    return Buffer.concat([Buffer.of(0), inside]);
  };
  const header = Buffer.alloc(13);
  header.writeUInt32BE(WIDTH, 0);
  header.writeUInt32BE(HEIGHT, 4);
  header.writeUInt8(1, 8);
  const dots = deflateSync(Buffer.concat(Array.from({ length: HEIGHT }, (_, y) => line(y))));
  // `resize` keeps the pixels of a file that it cannot make smaller. Decoders pass over this part.
  const padding = part("paDd", Buffer.alloc(800));
  const signature = Buffer.from("\x89PNG\r\n\x1a\n", "latin1");
  return Buffer.concat([
    signature,
    part("IHDR", header),
    part("IDAT", dots),
    padding,
    part("IEND"),
  ]);
}

function part(kind: string, data: Buffer = Buffer.alloc(0)): Buffer {
  const named = Buffer.concat([Buffer.from(kind), data]);
  const [size, check] = [Buffer.alloc(4), Buffer.alloc(4)];
  size.writeUInt32BE(data.length);
  check.writeUInt32BE(crc32(named));
  return Buffer.concat([size, named, check]);
}
