// Makes a component of `app.js` of a directory: `node build.js APP_DIR WIT_DIR TOOLS OUT_DIR`.
//
// `app.js` says what it is: its default is a contract or an extension, or it exports `poll` and is a driver.
// `OUT_DIR` gets `component.wasm`, and the file `world` with the name of its world. For a contract it gets
// the file `description` as well: what the contract can do, as JSON.
//
// `TOOLS` is a `node_modules` with esbuild, which makes one file of `app.js` and all that it
// imports, and componentize-qjs, which puts that file and an interpreter into a component.

import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

const sdk = dirname(fileURLToPath(import.meta.url));
const [app, wit, tools, out] = process.argv.slice(2).map((path) => resolve(path));
const require = createRequire(join(tools, "none.js"));
const esbuild = require("esbuild");
const { componentize } = require("componentize-qjs");

/** The world of a driver that exports `state`. No world of the host requires the export `memory`. */
const STATEFUL = "stateful-driver-plugin";
/** The world of extensions, with a clock to wait for. */
const WAITING = "waiting-extension";

/** The text of each world that only this SDK has. */
const OWN_WORLDS = {
  [STATEFUL]: async () => `world ${STATEFUL} { include driver-plugin; export memory; }`,
  [WAITING]: () => readFile(join(sdk, "src/extension/waiting.wit")),
};

/** The directory that has `world`. For a world of this SDK, it is a copy of `folder` with that world added. */
async function worlds(folder, world) {
  if (!(world in OWN_WORLDS)) return join(wit, folder);
  const dir = join(out, "wit");
  await cp(join(wit, folder), dir, { recursive: true, dereference: true });
  await writeFile(join(dir, "own.wit"), await OWN_WORLDS[world]());
  return dir;
}

/** One file of `text` and all that it imports. */
async function bundled(text, options) {
  const result = await esbuild.build({
    stdin: { contents: text, resolveDir: app, sourcefile: "component.js" },
    absWorkingDir: app,
    alias: {
      "althing/capsules": join(sdk, "src/capsules.js"),
      "althing/extension": join(sdk, "src/extension/index.js"),
      "althing/plugin": join(sdk, "src/plugin/index.js"),
      althing: join(sdk, "src/index.js"),
    },
    bundle: true,
    format: "esm",
    // Names stay as they are written: they stand in the stacks that are logged.
    charset: "utf8",
    target: "es2023",
    write: false,
    ...options,
  });
  return result.outputFiles[0].text;
}

/** What `app.js` says of itself, when it is run here: what is wrong with it is said by Node. */
async function checked() {
  const source = (name) => JSON.stringify(join(sdk, "src", name));
  const text = `import * as app from "./app.js";
    import { kindOf } from ${source("contract.js")};
    import { descriptionOf } from ${source("description.js")};
    import { isExtension } from ${source("extension/life.js")};
    import { wanted } from ${source("host.js")};
    import { save } from ${source("plugin/state.js")};
    const { default: contract, poll, state } = app;
    const kind = { ...kindOf(contract), isExtension: isExtension(contract) };
    const hasState = !kind.isContract && !kind.isExtension && state !== undefined;
    if (hasState) save(state);
    const description = kind.isContract ? descriptionOf(contract) : null;
    const isDriver = typeof poll === "function";
    export default { ...kind, description, hasState, isDriver, usesCapsules: wanted.capsules };`;
  const dir = await mkdtemp(join(tmpdir(), "althing-"));
  try {
    const file = join(dir, "check.mjs");
    await writeFile(file, await bundled(text, { platform: "node" }));
    return (await import(pathToFileURL(file))).default;
  } finally {
    await rm(dir, { recursive: true });
  }
}

/** The world of `app.js`, the folder that has it, and the text that exports what it wants. */
function target({ isContract, migrates, isExtension, isDriver, hasState, usesCapsules }) {
  if (isContract) {
    const guest = JSON.stringify(join(sdk, "src/guest.js"));
    const exports = migrates ? "apply, query, migration" : "apply, query";
    // A realm at semantics 1 refuses the import, so only a contract that uses capsules gets it.
    const capsules = usesCapsules
      ? `import { capsules } from ${JSON.stringify(join(sdk, "src/capsule-guest.js"))};`
      : "const capsules = undefined;";
    const text = `import contract from "./app.js"; import { exported } from ${guest}; ${capsules}
      export const { ${exports} } = exported(contract, capsules);`;
    const world = `${migrates ? "migrating-" : ""}${usesCapsules ? "capsule-" : ""}contract`;
    return { folder: "contract", world, text };
  }
  if (isExtension) {
    const guest = JSON.stringify(join(sdk, "src/extension/guest.js"));
    const text = `import kind from "./app.js"; import { exported } from ${guest};
      export const { start, events, stop } = exported(kind);`;
    return { folder: "extension", world: WAITING, text };
  }
  if (!isDriver) {
    throw new Error(
      "app.js: wants `export default contract({ ... })`, or `export function poll()` in a driver, " +
        "or `export default class extends Extension`",
    );
  }
  const guest = JSON.stringify(join(sdk, "src/plugin/guest.js"));
  const text = `import * as app from "./app.js"; import { exported } from ${guest};
    export const { ${hasState ? "driver, memory" : "driver"} } = exported(app);`;
  return { folder: "driver", world: hasState ? STATEFUL : "driver-plugin", text };
}

async function main() {
  const kind = await checked();
  const { folder, world, text } = target(kind);
  const source = await bundled(text, {
    platform: "neutral",
    mainFields: ["module", "main"],
    external: ["althing:*", "wasi:*"],
  });
  const { component } = await componentize({
    witPath: await worlds(folder, world),
    world,
    jsSource: source,
    // Without the component model's own asynchrony, which the hosts have not.
    sync: true,
  });
  await writeFile(join(out, "component.wasm"), component);
  await writeFile(join(out, "world"), world);
  if (kind.isContract) await writeFile(join(out, "description"), kind.description);
}

await main().catch((error) => {
  // esbuild has shown its errors, with the lines of the sources.
  if (!error.errors) console.error(error.stack ?? String(error));
  process.exit(1);
});
