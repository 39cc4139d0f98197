// A copy of the binary with a small bundle, so that a test installs shipped packages without a compiler.

import { execFile } from "node:child_process";
import { chmodSync, copyFileSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join, parse } from "node:path";
import { promisify } from "node:util";
import { REPOSITORY } from "./node.ts";

/** Makes the binary in `dir`. Only the packages `names` are whole in it: the others are empty files. */
export async function bundled(binary: string, dir: string, names: string[]): Promise<string> {
  for (const kind of ["guests", "extensions", "tasks", "transforms", "plugins"]) {
    const [from, to] = [join(REPOSITORY, "target", kind), join(dir, kind)];
    mkdirSync(to);
    for (const file of readdirSync(from).filter((it) => /\.(wasm|toml)$/.test(it))) {
      if (names.includes(parse(file).name)) copyFileSync(join(from, file), join(to, file));
      else writeFileSync(join(to, file), "");
    }
  }
  const copy = join(dir, "althing");
  copyFileSync(binary, copy);
  chmodSync(copy, 0o755);
  await promisify(execFile)(binary, ["packages", "bundle", copy, "--from", dir]);
  return copy;
}
