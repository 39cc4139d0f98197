// The kinds of files that the page can show. Some clients give each file the type `application/octet-stream`, so the
// extension takes priority.

import { MEDIA_KINDS } from "./media-kinds.ts";

/** Content types whose subtype is not a file extension. */
const EXTENSION_OF_TYPE = new Map([
  ["video/quicktime", "mov"],
  ["application/pdf", "pdf"],
]);

/** On memory cards and network shares, macOS keeps the attributes of `a.jpg` in `._a.jpg`. */
const APPLE_DOUBLE = /(^|\/)\._[^/]*$/;

export type Kind = "picture" | "video" | "raw" | "pdf";

interface Named {
  path: string;
  content_type?: string;
}

export function kindOf({ path, content_type = "" }: Named): Kind | null {
  if (APPLE_DOUBLE.test(path)) return null;
  const type = content_type.replace(/;.*/s, "").trim().toLowerCase();
  const format = EXTENSION_OF_TYPE.get(type) ?? /^(?:image|video)\/(.*)/.exec(type)?.[1];
  return ofExtension(/\.(\w+)$/.exec(path.toLowerCase())?.[1]) ?? ofExtension(format) ?? null;
}

function ofExtension(extension = ""): Kind | undefined {
  return extension === "pdf" ? "pdf" : MEDIA_KINDS.get(extension);
}

/** Whether the file belongs in the grid. */
export function isMedia(file: Named): boolean {
  const kind = kindOf(file);
  return kind !== null && kind !== "pdf";
}
