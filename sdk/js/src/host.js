// The host of the call that runs: the node (guest.js), or a realm or a board in memory (testing).

let current;

/** The optional interfaces whose modules the program has imported. A build picks the world by them. */
export const wanted = { capsules: false };

/** The host of the call that runs. */
export function host() {
  if (current === undefined) {
    throw new Error(
      "no call is running: what the host offers is there within a call only, not when a module is " +
        "imported; tests call through `Realm` of althing/testing, or `FakeBoard` of " +
        "althing/plugin/testing",
    );
  }
  return current;
}

/** Whether a host is there. While modules load, there is none. */
export function hasHost() {
  return current !== undefined;
}

/** Makes `next` the host of what runs from here on; gives the one before. */
export function enter(next) {
  const before = current;
  current = next;
  return before;
}
