export function bytesOf(base64: string): Uint8Array {
  return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}

/** Decodes base64 as text. Null if the bytes are not UTF-8. */
export function textOf(base64: string): string | null {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytesOf(base64));
  } catch {
    return null;
  }
}

/** Bytes as a `data:` address. An address of the node could not carry the token. */
export async function dataAddress(bytes: Blob, type: string): Promise<string> {
  const reader = new FileReader();
  reader.readAsDataURL(new Blob([bytes], { type }));
  await new Promise((resolve) => reader.addEventListener("loadend", resolve, { once: true }));
  return String(reader.result);
}

/** The bytes of a piece of a chosen file. */
export function readPiece(piece: Blob): Promise<ArrayBuffer> {
  return piece.arrayBuffer().catch(() => {
    throw new Error("The file has changed or cannot be read. Choose it again.");
  });
}

export function jpegAddress(base64: string): string {
  return `data:image/jpeg;base64,${base64}`;
}
