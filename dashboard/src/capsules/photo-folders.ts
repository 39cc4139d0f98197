// Where the page looks for photos, adds them and hides them.

import type { Access } from "../access.ts";

const PHOTOS = "/photos/";
/** The node leaves this subfolder of a private folder out of Photos, even inside a camera folder. */
export const HIDDEN = "hidden/";

/** The folder behind the Photos page. Null if the token may list none. */
export function photoRoot(access: Access): string | null {
  const folders = access.foldersIn("/");
  return folders.find((folder) => folder.startsWith(PHOTOS)) ?? folders[0] ?? null;
}

/** The timeline of all files shows no folder, so its uploads would pile up at the top. */
export function inboxOf(timeline: string): string {
  return timeline === "/" ? PHOTOS : timeline;
}

/** Deeper folders of that name do not count, because links show them. */
export function isHidden(access: Access, path: string): boolean {
  return access.privateFolders.some((folder) => path.startsWith(folder + HIDDEN));
}

/** The private folders in which `path` can be hidden. A private photo stays in its own, and so gains no reader. */
export function hidingPlaces(access: Access, path: string): string[] {
  const writable = access.privateFolders.filter((folder) => access.may("put", folder));
  const around = writable.filter((folder) => path.startsWith(folder)).sort();
  return around.length > 0 ? around.slice(-1) : writable;
}
