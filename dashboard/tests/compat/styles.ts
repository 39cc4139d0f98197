// Finds the features that a built style sheet relies on.

import { type Container, type Declaration, parse } from "postcss";

/** Where MDN files the functions. */
const FUNCTIONS = ["css.types", "css.types.color", "css.types.image", "css.types.gradient"];
const UNITS = {
  viewport_percentage_units_dynamic: /\ddv[hwib]\b/,
  viewport_percentage_units_small: /\dsv[hwib]\b/,
  viewport_percentage_units_large: /\dlv[hwib]\b/,
  container_query_length_units: /\dcq(?:[hwib]|min|max)\b/,
  lh: /\dr?lh\b/,
};

/** MDN's possible names for them. What is inside `@supports`, or follows a fallback, is not relied on. */
export function featuresOfStyles(css: string): string[] {
  return [...new Set(featuresIn(parse(css)))];
}

function featuresIn({ nodes = [] }: Container): string[] {
  return nodes.flatMap((node) => {
    if (node.type === "atrule" && node.name !== "supports") {
      return [`css.at-rules.${node.name}`, ...featuresIn(node)];
    }
    if (node.type === "rule") {
      const pseudos = node.selector.match(/(?<=:)[a-z][\w-]*/g) ?? [];
      return [...pseudos.map((name) => `css.selectors.${name}`), ...featuresIn(node)];
    }
    if (node.type !== "decl") return [];
    const first = nodes.find((other) => other.type === "decl" && other.prop === node.prop);
    return first === node ? featuresOf(node) : [];
  });
}

function featuresOf({ prop, value }: Declaration): string[] {
  const words = value.match(/[a-z-]+/g) ?? [];
  const functions = value.match(/[a-z-]+(?=\()/g) ?? [];
  const units = Object.entries(UNITS).filter(([, pattern]) => pattern.test(value));
  return [
    `css.properties.${prop}`,
    ...words.map((word) => `css.properties.${prop}.${word}`),
    ...functions.flatMap((name) => FUNCTIONS.map((group) => `${group}.${name}`)),
    ...units.map(([name]) => `css.types.length.${name}`),
  ];
}
