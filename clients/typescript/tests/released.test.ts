// The client and the SDK for JavaScript keep the public names of the releases.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import ts from "typescript";

// This file runs in dist/tests.
const ROOT = new URL("../../../../", import.meta.url);
const read = (file: string) => readFileSync(new URL(file, ROOT), "utf8");

/** The file with the types of each module that users import. */
function modules(): Map<string, string> {
  const found = new Map([["althing-client", "clients/typescript/src/index.ts"]]);
  const exported: Record<string, { types: string }> = JSON.parse(
    read("sdk/js/package.json"),
  ).exports;
  for (const [path, { types }] of Object.entries(exported)) {
    found.set(`althing${path.slice(1)}`, `sdk/js/${types}`);
  }
  return found;
}

/** `MODULE NAME` for each export, and `MODULE NAME.MEMBER` for each of its members. */
function names(): Set<string> {
  const path = (file: string) => fileURLToPath(new URL(file, ROOT));
  const options = { module: ts.ModuleKind.NodeNext, noLib: true, types: [] };
  const program = ts.createProgram([...modules().values()].map(path), options);
  const checker = program.getTypeChecker();
  const found = new Set<string>();
  const add = (name: string, type: ts.Type) => {
    found.add(name);
    for (const member of type.getProperties()) {
      if (member.name === "schemas") add(`${name}.schemas`, checker.getTypeOfSymbol(member));
      else found.add(`${name}.${member.name}`);
    }
  };
  for (const [module, file] of modules()) {
    const source = program.getSourceFile(path(file));
    const symbol = source && checker.getSymbolAtLocation(source);
    assert.ok(symbol, file);
    for (const each of checker.getExportsOfModule(symbol)) {
      const own = each.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(each) : each;
      add(`${module} ${each.name}`, checker.getDeclaredTypeOfSymbol(own));
      add(`${module} ${each.name}`, checker.getTypeOfSymbol(own));
    }
  }
  return found;
}

test("no name is lost", () => {
  const released = ["34baeae", "5919ea28", "5662a800"].flatMap((release) =>
    read(`verify/corpus/releases/${release}/javascript.txt`).trimEnd().split("\n"),
  );
  assert.ok(released.length > 1500);
  const found = names();
  const lost = released.filter((line) => !found.has(line));
  assert.deepEqual(lost, []);
});
