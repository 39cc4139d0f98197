import assert from "node:assert/strict";
import { type Dirent, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { gzipSync } from "node:zlib";
import { buildPage } from "./support/build.ts";

const FIRST_SCREEN_BYTES_MAX = 150 * 1024;
/** The service worker fetches all parts in the background. */
const ALL_BYTES_MAX = 200 * 1024;

const { dir, remove } = buildPage();
after(remove);

function compressedBytes(files: Dirent[]): number {
  return files.reduce(
    (sum, file) => sum + gzipSync(readFileSync(join(file.parentPath, file.name))).length,
    0,
  );
}

test("the page is small, and asks nobody else for anything", (t) => {
  const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.isFile(),
  );
  const page = readFileSync(join(dir, "index.html"), "utf8");
  // A guest's first screen is a grid.
  const atOnce = files.filter(
    ({ name }) => name === "index.html" || page.includes(name) || name.startsWith("gallery-"),
  );
  const first = compressedBytes(atOnce);
  const all = compressedBytes(files);
  t.diagnostic(JSON.stringify({ first, all }));
  assert.ok(first < FIRST_SCREEN_BYTES_MAX, `the first screen has ${first} bytes, compressed`);
  assert.ok(all < ALL_BYTES_MAX, `the page has ${all} bytes, compressed`);
  assert.doesNotMatch(page, /<style|style=|<script(?![^>]* src="\/assets\/)|https?:/);
});
