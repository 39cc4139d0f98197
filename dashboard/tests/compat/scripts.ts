// Finds the built-in functions and web APIs that the sources use. Only types tell whose method `list.at` is.

import { relative, resolve } from "node:path";
import type { Node } from "typescript/ast";
import {
  isForOfStatement,
  isIdentifier,
  isPropertyAccessExpression,
  isRegularExpressionLiteral,
  isTypeNode,
} from "typescript/ast/is";
import { API, type Checker } from "typescript/sync";
import { isKnown } from "./data.ts";

/** MDN's names of the features in each file of the project `config` that `isWanted`. */
export function featuresOfScripts(config: string, isWanted: RegExp): Map<string, string[]> {
  const api = new API({ cwd: resolve() });
  try {
    const [project] = api.createSnapshot({ openProjects: [resolve(config)] }).getProjects();
    if (project === undefined) throw new Error(`${config} did not load`);
    const found = new Map<string, string[]>();
    for (const name of project.program.getSourceFileNames()) {
      const path = relative(".", name);
      const file = isWanted.test(path) && project.program.getSourceFile(name);
      if (file) found.set(path, featuresIn(file, project.checker));
    }
    return found;
  } finally {
    api.close();
  }
}

function featuresIn(file: Node, checker: Checker): string[] {
  const features: string[] = [];
  const names: Node[] = [];
  const typeOf = (node: Node) =>
    checker.getNonNullableType(checker.getTypeAtLocation(node)).getSymbol()?.name;
  const visit = (node: Node): void => {
    if (isIdentifier(node)) names.push(node);
    // The build cannot rewrite these two.
    if (isRegularExpressionLiteral(node) && /\(\?<[=!]/.test(node.text)) {
      features.push("javascript.regular_expressions.lookbehind_assertion");
    }
    if (isForOfStatement(node) && node.awaitModifier) {
      features.push(`api.${typeOf(node.expression)}.@@asyncIterator`);
    }
    if (!isTypeNode(node)) node.forEachChild(visit);
  };
  visit(file);
  checker.getSymbolAtLocation(names).forEach((symbol, at) => {
    if (!symbol?.declarations.some(({ path }) => /\/lib\.[\w.]+\.d\.ts$/.test(path))) return;
    const access = names[at]?.parent;
    const isMember = access && isPropertyAccessExpression(access) && access.name === names[at];
    // A static member is known by the name before the dot, and that of a mixin by the type there.
    const owners = isMember
      ? [symbol.getParent()?.name, access.expression.getText(), typeOf(access.expression)]
      : ["", "Window"];
    const known = owners
      .flatMap((it) => (it === undefined ? [] : spellings(it, symbol.name)))
      .find(isKnown);
    if (known) features.push(known);
  });
  return [...new Set(features)];
}

function spellings(owner: string, member: string): string[] {
  const type = owner
    .replace(/^Readonly|Constructor$/g, "")
    .replace(/^\w+\dArray$/, "TypedArray")
    .replace("IteratorObject", "Iterator");
  const name = type === "" ? member : `${type}.${member}`;
  return [
    `api.${name}`,
    `api.${name}_static`,
    `javascript.builtins.${name}`,
    `javascript.builtins.Intl.${name}`,
  ];
}
