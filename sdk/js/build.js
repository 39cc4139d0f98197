// Makes a component of `app.js` of a directory: `node build.js APP_DIR WIT_DIR TOOLS OUT_DIR`.
//
// `app.js` says what it is: its default is a contract, an actor, a task or an extension, or it exports `poll`
// and is a driver. `OUT_DIR` gets `component.wasm`, and the file `world` with the name of its world. For a
// contract it gets the file `description` as well: what the contract can do, as JSON.
//
// `TOOLS` is a `node_modules` with esbuild, which makes one file of `app.js` and all that it
// imports, and componentize-qjs, which puts that file and an interpreter into a component.

import { realpathSync } from "node:fs";
import { cp, readFile, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { join, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { bundle, ENTRY } from "./builder/bundle.js";
import { refuseFrozenValues } from "./builder/frozen.js";
import { hideInit, restoreInit } from "./builder/init.js";
import { positionsOf } from "./builder/positions.js";
import { EXIT, formatsDates, SDK, targetOf } from "./builder/targets.js";
import { trapInsteadOfExit } from "./builder/trap.js";
import { withRemedy } from "./src/absent.js";
import { framesOf, mapped, usePositions } from "./src/stack.js";

const [app, wit, tools, out] = process.argv.slice(2).map((path) => realpathSync(path));
const require = createRequire(join(tools, "none.js"));
const esbuild = require("esbuild");
const { componentize } = require("componentize-qjs");

/** The world of the component: that of its kind, with the SDK's additions. */
const OWN_WORLD = "with-sdk";

/** A copy of the folder of `world`, with `OWN_WORLD` added. */
async function worlds({ folder, world, additions, exportsInit }) {
  const dir = join(out, "wit");
  await cp(join(wit, folder), dir, { recursive: true, dereference: true });
  if (exportsInit) await hideInit(dir);
  const own = `world ${OWN_WORLD} { include ${world}; ${additions.join(" ")} }`;
  await writeFile(join(dir, "own.wit"), `${own}\n${await readFile(join(SDK, "builder/wasi.wit"))}`);
  return dir;
}

/** Loads `app.js` in Node.js, and gives the facts about it. */
async function examine() {
  const text = `import * as app from "./app.js";
    import { factsOf } from ${JSON.stringify(join(SDK, "builder/facts.js"))};
    export default factsOf(app);`;
  const { code, map, warnings } = await bundle(esbuild, app, text);
  for (const warning of warnings) console.error(warning);

  const file = join(out, "check.mjs");
  const sources = map.sources.map((source) => pathToFileURL(resolve(app, source)));
  await writeFile(`${file}.map`, JSON.stringify({ ...map, sources }));
  await writeFile(file, `${code}\n//# sourceMappingURL=check.mjs.map\n`);
  process.setSourceMapsEnabled(true);
  const allowFrozenValues = refuseFrozenValues(app);
  try {
    return { ...(await import(pathToFileURL(file))).default, formatsDates: formatsDates(code) };
  } catch (error) {
    const frames = framesOf(error).filter((frame) => frame.includes(app) && !frame.includes(SDK));
    const lines = frames.filter((frame) => !frame.includes(ENTRY));
    throw new Error([withRemedy(String(error)), ...lines].join("\n").replaceAll(app + sep, ""));
  } finally {
    allowFrozenValues();
  }
}

async function component(target) {
  const { code, map } = await bundle(esbuild, app, target.entry);
  const isShown = (source) => source !== ENTRY && !resolve(app, source).startsWith(SDK);
  const positions = positionsOf(code, map, isShown);
  try {
    const made = await componentize({
      witPath: await worlds(target),
      world: OWN_WORLD,
      // On the first line, so that the numbers of all lines stay.
      jsSource: `globalThis.althingPositions = ${JSON.stringify(positions)}; ${code}`,
      // Without the component model's own asynchrony, which the hosts have not.
      sync: true,
    });
    if (target.exportsInit) restoreInit(made.component);
    if (target.additions.includes(EXIT)) trapInsteadOfExit(made.component);
    return made.component;
  } catch (error) {
    usePositions(positions);
    throw new Error(withRemedy(mapped(error.message)).replace(/^: /, "").trimEnd());
  }
}

async function main() {
  const facts = await examine();
  const target = targetOf({ ...facts, servesHttp: process.env.ALTHING_BUILD_APP === "1" });
  await writeFile(join(out, "component.wasm"), await component(target));
  await writeFile(join(out, "world"), target.world);
  if (facts.description) await writeFile(join(out, "description"), facts.description);
}

await main().catch((error) => {
  console.error(error.message);
  process.exit(1);
});
