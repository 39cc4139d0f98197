// The kinds of files that the page can show. Some clients give each file the type `application/octet-stream`, so the
// ending counts too.

const KINDS = [
  {
    kind: "raw",
    ending: /\.(arw|cr[23]|dng|nef|orf|pef|raf|rw2|srw)$/i,
    type: /^image\/x-adobe-dng\b/i,
  },
  {
    kind: "picture",
    ending: /\.(avif|bmp|gif|hei[cf]|jpe?g|png|tiff?|webp)$/i,
    type: /^image\/(avif|bmp|gif|hei[cf]|jpeg|png|tiff|webp)\b/i,
  },
  { kind: "video", ending: /\.(3gp|avi|m4v|mkv|mov|mp4|mts|webm)$/i, type: /^video\//i },
  { kind: "pdf", ending: /\.pdf$/i, type: /^application\/pdf\b/i },
] as const;

/** On memory cards and network shares, macOS keeps the attributes of `a.jpg` in `._a.jpg`. */
const APPLE_DOUBLE = /(^|\/)\._[^/]*$/;

export type Kind = (typeof KINDS)[number]["kind"];

interface Named {
  path: string;
  content_type?: string;
}

export function kindOf({ path, content_type = "" }: Named): Kind | null {
  if (APPLE_DOUBLE.test(path)) return null;
  return (
    KINDS.find(({ ending, type }) => ending.test(path) || type.test(content_type))?.kind ?? null
  );
}

/** Whether the file belongs in the grid. */
export function isMedia(file: Named): boolean {
  const kind = kindOf(file);
  return kind !== null && kind !== "pdf";
}
