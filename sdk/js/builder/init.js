// The export `init` of an actor. The interpreter has an export of that name, which it needs during the
// build. So the actor's function is built under another name, and the two swap their names afterwards.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { sections } from "./sections.js";

/** As long as `init`, so that the swap changes no size in the component. */
export const STAND_IN = "born";

const EXPORT_SECTION = 11;

/** Renames the export in the copy of the actors' world that is in `dir`. */
export async function hideInit(dir) {
  const file = join(dir, "world.wit");
  const text = await readFile(file, "utf8");
  await writeFile(file, text.replace("export init:", `export ${STAND_IN}:`));
}

/** Swaps the names of the two exports, in place. */
export function restoreInit(component) {
  const [own, interpreters] = [STAND_IN, "init"].map((name) => exportedName(component, name));
  own.write("init");
  interpreters.write(STAND_IN);
}

/** The bytes of the component that spell the name of this export. */
function exportedName(component, name) {
  const withLength = Buffer.from([name.length, ...Buffer.from(name)]);
  for (const content of sections(component, EXPORT_SECTION)) {
    const at = content.indexOf(withLength);
    if (at >= 0) return content.subarray(at + 1, at + withLength.length);
  }
  throw new Error(`the component has no export \`${name}\`; restore vendor/ from a new project`);
}
