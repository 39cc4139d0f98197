// What a token says behind its secret: the realm, and where its members are.

/** They are not checked: that takes BLAKE3, which Node.js lacks. TLS decides who gets the token. */
const CHECKSUM_BYTES = 4;
// The fields of the messages `AccessContacts` and `Contact`.
const [REALM, NODES] = [1, 2];
const ADDRESS = 1;
const LENGTH_DELIMITED = 2;

export interface Contacts {
  /** The realm's id, in hexadecimal. */
  realm: string;
  urls: string[];
}

/** Nothing if the token names no member, or is malformed. A node needs only the secret. */
export function contactsIn(token: string): Contacts | undefined {
  const tail = /^[^.]*\.([\w-]+)$/.exec(token.trim())?.[1] ?? "";
  const message = Buffer.from(tail, "base64url").subarray(0, -CHECKSUM_BYTES);
  try {
    const [realm] = values(message, REALM);
    const addresses = values(message, NODES).flatMap((node) => values(node, ADDRESS));
    const urls = addresses.map((address) => `https://${address}`);
    return realm && urls.length > 0 ? { realm: realm.toString("hex"), urls } : undefined;
  } catch {
    return undefined;
  }
}

/** The values of one field of a protobuf message in which every field has a length. */
function values(message: Buffer, field: number): Buffer[] {
  const found = [];
  let rest = message;
  while (rest.length > 0) {
    const [tag, afterTag] = varint(rest);
    const [size, value] = varint(afterTag);
    if ((tag & 7) !== LENGTH_DELIMITED || size > value.length) throw new Error("malformed field");
    if (tag >> 3 === field) found.push(value.subarray(0, size));
    rest = value.subarray(size);
  }
  return found;
}

/** The number at the start of `data`, and the rest. Three bytes hold any length in a token. */
function varint(data: Buffer): [number, Buffer] {
  let number = 0;
  for (const [at, byte] of data.subarray(0, 3).entries()) {
    number |= (byte & 0x7f) << (7 * at);
    if (byte < 0x80) return [number, data.subarray(at + 1)];
  }
  throw new Error("malformed number");
}
