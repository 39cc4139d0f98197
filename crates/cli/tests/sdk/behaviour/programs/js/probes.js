// The things that programmers do. Each kind of program has a file that calls `play`.

import { snakeCase } from "change-case";

const ENTRY = "Käse 🌻 Brot.".repeat(41);

/** 100 entries with 64 KiB of text. */
export function page() {
  return Array(100).fill(ENTRY);
}

const PROBES = {
  print() {
    console.log("item", { name: "milk", cents: 129 });
    return "printed";
  },
  throw() {
    throw new Error("the probe fails");
  },
  nothing() {},
  async promise() {
    return "too late";
  },
  time: () => String(Math.floor(Date.now() / 1000)),
  random: () => String(Math.random()),
  uuid: () => crypto.randomUUID(),
  late() {
    import("change-case").then(() => console.log("imported"));
    return "not imported yet";
  },
  library: () => snakeCase("GreenTea"),
  large: (entries) => `${entries().filter((entry) => entry === ENTRY).length} whole entries`,
};

/**
 * Plays a probe, and gives `answer(text)`. A result that is no text stays as it is, so that the hook
 * returns it. `entries` gets the page in the way that is usual for the kind of program.
 */
export function play(probe, entries, answer = (text) => text) {
  const result = PROBES[probe](entries);
  return typeof result === "string" ? answer(result) : result;
}
