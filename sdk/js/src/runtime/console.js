// A console for the interpreter in a component, which has none. It writes to the log.

import { hasHost, host } from "../host.js";
import { inspect } from "../inspect.js";

const plain = (value) => (typeof value === "string" ? value : inspect(value));

/** What each placeholder in a first argument makes of its value. */
const PLACEHOLDERS = {
  "%s": plain,
  "%d": (value) => (typeof value === "bigint" ? inspect(value) : Number(value)),
  "%i": (value) => Number.parseInt(value, 10),
  "%f": (value) => Number.parseFloat(value),
  "%j": (value) => JSON.stringify(value),
  "%o": (value) => inspect(value),
  "%O": (value) => inspect(value),
  "%c": () => "",
};

function formatted(parts) {
  if (typeof parts[0] !== "string" || parts.length === 1) return parts.map(plain).join(" ");
  const [format, ...rest] = parts;
  const filled = format.replace(/%[sdifjoOc%]/g, (mark) => {
    if (mark === "%%") return "%";
    return rest.length > 0 ? PLACEHOLDERS[mark](rest.shift()) : mark;
  });
  return [filled, ...rest.map(plain)].join(" ");
}

function writer(level) {
  return (...parts) => {
    // Modules load during the build, which prints their lines itself.
    if (!hasHost()) return;
    for (const line of formatted(parts).split("\n")) host().log(level, line);
  };
}

const [debug, info, warn, error] = ["debug", "info", "warn", "error"].map(writer);

export const console = {
  debug,
  log: info,
  info,
  warn,
  error,
  dir: (value) => info(value),
  table: (value) => info(value),
  group: info,
  groupEnd() {},
  trace: (...parts) => error(Object.assign(new Error(formatted(parts)), { name: "Trace" })),
  assert(condition, ...parts) {
    if (!condition)
      error(parts.length > 0 ? `Assertion failed: ${formatted(parts)}` : "Assertion failed");
  },
};
