// Checks the page against the oldest browsers, by MDN's data. The build's target takes care of syntax.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { OLDEST, OLDEST_IN_WORDS, TELLTALE } from "../vite.browsers.ts";
import { firstVersion, isTooNew } from "./compat/data.ts";
import { featuresOfScripts } from "./compat/scripts.ts";
import { featuresOfStyles } from "./compat/styles.ts";
import { buildPage } from "./support/build.ts";

/** Newer features that a file uses only where they exist. */
const GUARDED: Record<string, RegExp> = {
  "src/capsules/awake.ts": /wakeLock/i,
  // Only Firefox for Android lacks it, and only a drop leads there.
  "src/components/capsules/add-files.tsx": /webkitGetAsEntry/,
  "src/components/drawing.ts": /^api\.Touch/,
};

/** What `src/arrays.ts` adds to the page. */
const ADDED = /\.Array\.(toReversed|toSorted|toSpliced|with)$/;

/** Newer CSS that only adds polish. */
const DISPENSABLE = /^css\.properties\.(cursor|resize|overflow-anchor|align-content\.start)\b/;

const { dir, remove } = buildPage();
after(remove);

function built(extension: string): string {
  const names = readdirSync(join(dir, "assets")).filter((name) => name.endsWith(extension));
  assert.notEqual(names.length, 0);
  return names.map((name) => readFileSync(join(dir, "assets", name), "utf8")).join("\n");
}

/** Libraries have no types left in the build, but globals keep their names. */
function staticMembers(script: string): string[] {
  const names = new Set(script.match(/\b[A-Z]\w+\.\w+(?=\()/g));
  return [...names].flatMap((name) => [`api.${name}_static`, `javascript.builtins.${name}`]);
}

test("the checks catch what is too new", () => {
  const [sample] = featuresOfScripts("tsconfig.json", /^tests\/compat\/too-new/).values();
  assert.deepEqual(sample?.filter(isTooNew).sort(), [
    "api.AbortSignal.any_static",
    "api.OffscreenCanvas",
    "api.ReadableStream.@@asyncIterator",
    "api.URL.canParse_static",
    "javascript.builtins.Array.toSorted",
    "javascript.regular_expressions.lookbehind_assertion",
  ]);
  assert.ok(staticMembers("e=AbortSignal.any([t])").some(isTooNew));
  const css = "a:has(b){color:color-mix(in srgb,red,blue);top:1lh;height:9vh;height:9dvh}";
  assert.deepEqual(featuresOfStyles(css).filter(isTooNew), [
    "css.selectors.has",
    "css.types.color.color-mix",
    "css.types.length.lh",
  ]);
});

test("the scripts need nothing that the oldest browsers lack", () => {
  const files = new Map([
    ...featuresOfScripts("tsconfig.json", /^src\//),
    ...featuresOfScripts("worker/tsconfig.json", /^worker\//),
    ["the build", staticMembers(built(".js"))],
  ]);
  assert.ok(files.has("src/api.ts") && files.has("worker/sw.ts"));
  const lacking = [...files].flatMap(([file, features]) =>
    features
      .filter((it) => isTooNew(it) && !GUARDED[file]?.test(it))
      .filter((it) => !(file.startsWith("src/") && ADDED.test(it)))
      .map((it) => `${file}: ${it}`),
  );
  assert.deepEqual(lacking, []);
});

test("the styles need nothing that the oldest browsers lack", () => {
  const needed = featuresOfStyles(built(".css")).filter((it) => !DISPENSABLE.test(it));
  assert.deepEqual(needed.filter(isTooNew), []);
});

test("the note for old browsers draws the line at the same versions", () => {
  for (const browser of ["safari", "chrome"] as const) {
    assert.equal(firstVersion(`api.AbortSignal.${TELLTALE}`, browser), Number(OLDEST[browser]));
  }
});

test("the manual names the same browsers", () => {
  const manual = readFileSync("../docs/guides/people/page.md", "utf8").replace(/\s+/g, " ");
  assert.ok(manual.includes(OLDEST_IN_WORDS), `page.md does not say "${OLDEST_IN_WORDS}"`);
});
