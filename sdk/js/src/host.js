// The host of the call that runs: the node (guest.js), or a realm or a board in memory (testing).

/** Each project has its own copy of the SDK, and a test may load two. They must see the same call. */
const shared = (globalThis[Symbol.for("althing.call")] ??= { host: undefined, contract: undefined });

/** The optional interfaces whose modules the program has imported. A build picks the world by them. */
export const wanted = { capsules: false, full: false };

/** The host of the call that runs. */
export function host() {
  if (shared.host === undefined) {
    throw new Error(
      "no call is running: what the host offers is there within a call only, not when a module is " +
        "imported; tests call through `Realm` of althing/testing, or `FakeBoard` of " +
        "althing/plugin/testing",
    );
  }
  return shared.host;
}

/** Whether a host is there. While modules load, there is none. */
export function hasHost() {
  return shared.host !== undefined;
}

/** Makes `next` the host of what runs from here on; gives the one before. */
export function enter(next) {
  const before = shared.host;
  shared.host = next;
  return before;
}

/** The contract whose method runs. */
export function runningContract() {
  return shared.contract;
}

/** Runs `run` as a part of `contract`. */
export function within(contract, run) {
  const before = shared.contract;
  shared.contract = contract;
  try {
    return run();
  } finally {
    shared.contract = before;
  }
}
