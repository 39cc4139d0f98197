// The plugins of a machine with a simulated board. They are put there before its node starts: what is there
// already, the node does not build.

import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { type Machine, REPOSITORY } from "./node.ts";

const SHIPPED = join(REPOSITORY, "packages/plugins");
const BUILT = join(REPOSITORY, "target/plugins");

/** How long the first reading may take: the first start on a machine compiles the interpreter for Python. */
export const FIRST_READING = { timeout: 600_000 };

/** Gives the machine the shipped plugins in Python, and `own` ones: names with their programs. */
export async function givePlugins(machine: Machine, own: Record<string, string> = {}) {
  const interpreter = join(BUILT, "python.wasm");
  if (!existsSync(interpreter)) throw new Error(`${interpreter} is missing: cargo xtask guests`);
  await machine.run("init");
  const plugins = join(machine.data, "plugins");
  mkdirSync(join(plugins, "interpreters"), { recursive: true });
  copyFileSync(interpreter, join(plugins, "interpreters/python.wasm"));
  for (const file of readdirSync(SHIPPED)) {
    if (file.endsWith(".py")) copyFileSync(join(SHIPPED, file), join(plugins, file));
    if (existsSync(join(SHIPPED, file, "althing.toml"))) switchOff(machine, file);
  }
  for (const [name, program] of Object.entries(own)) {
    writeFileSync(join(plugins, `${name}.py`), program);
  }
}

/** A plugin that would have to be built: an empty one takes its place, and does not run. */
function switchOff(machine: Machine, name: string): void {
  writeFileSync(join(machine.data, "plugins", `${name}.py`), "");
  const setting = `\n[plugins.${name}]\nenabled = false\n`;
  appendFileSync(join(machine.data, "config/host.toml"), setting);
}
