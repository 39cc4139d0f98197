// The table with which `src/stack.js` maps the frames of a stack to the author's files.

import { SourceMap } from "node:module";

/** The places at which a frame can point. */
const TOKENS = /[\w$]+|\S/g;

/**
 * Condenses the source map of the bundled `code` to `{ files, lines }`. `lines` has a text for each line
 * with code from a file that `isShown`: spans of `COLUMN,FILE,LINE`, separated by semicolons. Texts, unlike
 * arrays, cost the garbage collector nothing. Lines and columns count from 1.
 */
export function positionsOf(code, sourceMap, isShown) {
  const map = new SourceMap(sourceMap);
  const files = sourceMap.sources.filter(isShown);
  const numbers = new Map(files.map((file, number) => [file, number]));
  const lines = {};
  code.split("\n").forEach((text, line) => {
    const spans = [];
    let last;
    for (const { index } of text.matchAll(TOKENS)) {
      const { generatedLine, originalSource, originalLine } = map.findEntry(line, index);
      if (generatedLine !== line || !numbers.has(originalSource)) continue;
      const source = `${numbers.get(originalSource)},${originalLine + 1}`;
      // The interpreter counts columns in bytes.
      if (source !== last) spans.push(`${Buffer.byteLength(text.slice(0, index)) + 1},${source}`);
      last = source;
    }
    if (spans.length > 0) lines[line + 1] = spans.join(";");
  });
  return { files, lines };
}
