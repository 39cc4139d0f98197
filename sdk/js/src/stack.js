// Stacks with the author's files and lines. A component runs one bundled file, so the build adds a
// table of positions. Only code that reads a stack pays for the lookup.

/** A frame in the bundled file. A function without a name has only the position. */
const FRAME = /^\s*at (?:(.*) \()?componentize-qjs:user\.js:(\d+):(\d+)\)?$/;

/** As `builder/positions.js` makes it. There is none in unit tests. */
let positions;

/** Sets the table of positions. */
export function usePositions(table) {
  positions = table;
}

/** The lines of the stack of `error`. In a component, they lack the frames of the SDK. */
export function framesOf(error) {
  if (typeof error?.stack !== "string") return [];
  return mapped(error.stack)
    .split("\n")
    .filter((line) => /^\s+at /.test(line));
}

/** `text`, with each frame of the bundled file replaced by its source. */
export function mapped(text) {
  if (positions === undefined) return text;
  return text.split("\n").flatMap(mappedLine).join("\n");
}

function mappedLine(text) {
  const frame = FRAME.exec(text);
  if (frame === null) return text.endsWith(" (native)") ? [] : [text];
  const [, name = "<anonymous>", line, column] = frame;
  const source = sourceOf(line, Number(column));
  return source === undefined ? [] : [`    at ${name} (${source})`];
}

function sourceOf(line, column) {
  const spans = positions.lines[line]?.split(";").map((span) => span.split(",").map(Number));
  if (spans === undefined) return undefined;
  const [, file, sourceLine] = spans.findLast(([start]) => start <= column) ?? spans[0];
  return `${positions.files[file]}:${sourceLine}`;
}
