// Gives JavaScript a way to trap. Hosts expect a trap from a guest that has failed, but the interpreter
// can only panic, which logs lines about Rust, or exit, for which hosts advise a `return`. So the SDK calls
// `exit`, and the build replaces that call in the generated bindings with the instruction `unreachable`.

import { sections } from "./sections.js";

const MODULE_SECTION = 1;
const COMPONENT_SECTION = 4;
const CODE_SECTION = 10;

const CALL = 0x10;
const UNREACHABLE = 0x00;

/** Changes `component` in place. The bindings depend only on the world, never on the author's code. */
export function trapInsteadOfExit(component) {
  const calls = [...modules(component)].flatMap(callsOfExit);
  if (calls.length !== 1) {
    throw new Error(
      `the bindings have ${calls.length} calls of \`exit\`; restore vendor/ from a new project`,
    );
  }
  calls[0].fill(UNREACHABLE);
}

function* modules(component) {
  yield* sections(component, MODULE_SECTION);
  for (const inner of sections(component, COMPONENT_SECTION)) yield* modules(inner);
}

/** The bytes of each such call, if `module` has the bindings. */
function callsOfExit(module) {
  // Node.js cannot read every module of the interpreter.
  if (!WebAssembly.validate(module)) return [];
  const imports = WebAssembly.Module.imports(new WebAssembly.Module(module));
  const functions = imports.filter(({ kind }) => kind === "function");
  const index = functions.findIndex((it) => it.module.startsWith("wasi:cli/exit@"));
  if (index < 0 || !functions.some(({ name }) => name.startsWith("wit_dylib_"))) return [];

  const [code] = sections(module, CODE_SECTION);
  const call = Buffer.from([CALL, index]);
  const calls = [];
  for (let at = code.indexOf(call); at >= 0; at = code.indexOf(call, at + 1)) {
    calls.push(code.subarray(at, at + call.length));
  }
  return calls;
}
