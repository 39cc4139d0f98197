// Paths of capsules. The path of a folder ends with a slash.

/** The folder that holds a capsule or a folder. */
export function folderOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/", path.length - 2) + 1);
}

/** The last part of a path. `/a//` is a folder too, and its link needs words. */
export function nameIn(path: string): string {
  const name = path.slice(folderOf(path).length).replace(/\/$/, "");
  return name.trim() === "" ? "(no name)" : name;
}

/** The folders above `path`, from the top down. */
export function foldersAbove(path: string): string[] {
  return [...path.slice(0, -1).matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1));
}

/** The folder directly in `folder` that leads to `path`. */
export function subfolderOf(folder: string, path: string): string {
  return path.slice(0, path.indexOf("/", folder.length) + 1);
}

/** The deepest folder that holds all `paths`. Null if there are none. */
export function commonFolder(paths: string[]): string | null {
  const holdsAll = (folder: string) => paths.every((path) => path.startsWith(folder));
  return foldersAbove(paths[0] ?? "").findLast(holdsAll) ?? null;
}

/** The path that a person means by `typed`, while the page shows `folder`. */
export function within(folder: string, typed: string): string {
  return typed.startsWith("/") ? typed : folder + typed;
}

/** Whether a part of `path` is empty, blank, `.` or `..`. */
export function lacksName(path: string): boolean {
  return /\/(\.{0,2}|\s+)\//.test(path.replace(/\/?$/, "/"));
}

export function isFolder(path: string): boolean {
  return path.endsWith("/");
}

/** `path` without its ending. */
export function stemOf(path: string): string {
  const dot = path.lastIndexOf(".");
  return dot > folderOf(path).length ? path.slice(0, dot) : path;
}

/** `path` with `mark` in front of its ending. */
export function marked(path: string, mark: string): string {
  const stem = stemOf(path);
  return `${stem}-${mark}${path.slice(stem.length)}`;
}

/** Whether `path` is the name that an upload got because `wanted` was taken. */
export function isMarked(path: string, wanted: string): boolean {
  const mark = /-(\d{8}-\d{6}(-\d+)?)$/.exec(stemOf(path))?.[1];
  return mark !== undefined && marked(wanted, mark) === path;
}

/** Jobs write thumbnails here. Each picture would come a second time. */
export function isProcessed(path: string): boolean {
  return path.startsWith("/processed_photos/");
}

/** The address of a capsule's bytes. Slashes are encoded too, or the browser would follow a part `..`. */
export function addressOf(path: string, parameters: Record<string, string>): string {
  return `/v1/capsules/${encodeURIComponent(path.slice(1))}?${new URLSearchParams(parameters)}`;
}
