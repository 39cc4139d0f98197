// The globals of Node.js and of browsers that a component lacks, with the remedy for each. They stay
// undefined, because libraries test for them and then take another way.

const REMEDIES = [
  [
    ["setTimeout", "setInterval", "setImmediate", "clearTimeout", "clearInterval"],
    "there are no timers, because a call ends when its function returns; do the work now, or in " +
      "a later call",
  ],
  [
    ["fetch", "XMLHttpRequest", "WebSocket"],
    "a program has no network of its own; an extension can call the HTTP operations, and a task " +
      "can use `job.connect`",
  ],
  [["Intl", "Temporal"], 'use `localTime` from "althing/time", or a package in plain JavaScript'],
  [["Buffer"], "use Uint8Array, TextEncoder and TextDecoder instead"],
  [["require", "module", "exports"], "use `import` at the top of the file, and `export`"],
  [
    ["process", "global", "window", "document", "URL", "URLSearchParams"],
    "programs do not run in Node.js or a browser; use a package in plain JavaScript instead",
  ],
];

/** The text of an error, with the remedy if the error is about one of these globals. */
export function withRemedy(text) {
  // The interpreter's error has the name only in its message.
  return text.replace(/(\b\w+) is not defined/, (message, name) => {
    const remedy = REMEDIES.find(([names]) => names.includes(name))?.[1];
    return remedy === undefined ? message : `${message}: ${remedy}`;
  });
}
