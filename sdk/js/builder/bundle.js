// Makes one file of a module and all that it imports.

import { join } from "node:path";
import { SDK } from "./targets.js";

/** The name of the main module in a source map. */
export const ENTRY = "component.js";

/** The usual code of each package. */
const NEUTRAL = { platform: "neutral", mainFields: ["module", "main"] };
/** The code for browsers, which many packages have in the place of code that imports `node:crypto`. */
const BROWSER = { platform: "browser", conditions: ["worker", "module"] };
/** For `src/runtime/promises.js`, which cannot see the promises of a native `async` function. */
const WATCHED = { supported: { "async-await": false, "async-generator": false } };

/**
 * The first variant that builds is used. Code for browsers may need a document, so it is the second choice.
 * A module with `await` at its top level builds only with native `async` functions.
 */
const VARIANTS = [{ ...NEUTRAL, ...WATCHED }, { ...BROWSER, ...WATCHED }, NEUTRAL, BROWSER];

/**
 * Bundles `text`, a module in the folder `app`, into `{ code, map, warnings }`. The paths in the source
 * map are relative to `app`. Throws an error with the lines of the sources.
 */
export async function bundle(esbuild, app, text) {
  let errors;
  for (const variant of VARIANTS) {
    const result = await esbuild.build({ ...options(app, text), ...variant }).catch(asResult);
    errors = result.errors;
    if (errors.length > 0) continue;
    const output = (ending) => result.outputFiles.find(({ path }) => path.endsWith(ending)).text;
    return {
      code: output(".js"),
      map: JSON.parse(output(".map")),
      warnings: await esbuild.formatMessages(result.warnings, { kind: "warning" }),
    };
  }
  const texts = await esbuild.formatMessages(errors.map(withOurAdvice), { kind: "error" });
  throw new Error(texts.join("").trimEnd());
}

/** A failure with errors in the sources has them in the same field as a result. */
function asResult(failure) {
  if (!failure.errors?.length) throw failure;
  return failure;
}

function options(app, text) {
  return {
    stdin: { contents: text, resolveDir: app, sourcefile: ENTRY },
    absWorkingDir: app,
    outfile: "bundle.js",
    write: false,
    alias: {
      "althing/actor": join(SDK, "src/actor/index.js"),
      "althing/capsules": join(SDK, "src/capsules.js"),
      "althing/extension": join(SDK, "src/extension/index.js"),
      "althing/later": join(SDK, "src/later.js"),
      "althing/migration": join(SDK, "src/migration.js"),
      "althing/people": join(SDK, "src/people.js"),
      "althing/plugin": join(SDK, "src/plugin/index.js"),
      "althing/tables": join(SDK, "src/tables.js"),
      "althing/task": join(SDK, "src/task/index.js"),
      "althing/time": join(SDK, "src/time/index.js"),
      althing: join(SDK, "src/index.js"),
    },
    external: ["althing:*", "wasi:*"],
    bundle: true,
    format: "esm",
    // Names stay as they are written: they stand in the stacks that are logged.
    charset: "utf8",
    target: "es2023",
    define: { "process.env.NODE_ENV": '"production"' },
    sourcemap: "external",
    sourcesContent: false,
    logLevel: "silent",
  };
}

/** For a missing module, esbuild advises options that an author cannot set. Its errors have no codes. */
function withOurAdvice(error) {
  if (!error.text.startsWith("Could not resolve")) return error;
  const text =
    "Check the path, or name the package in package.json. The modules of Node.js, such as `fs` " +
    "and `crypto`, do not exist in a program; use a package in plain JavaScript instead.";
  return { ...error, notes: [{ text }] };
}
