// Guards the functions that read the clock or draw random numbers, for code that must not use them.

/**
 * Calls `check(name, source)` before each use of such a function. `source` is "time", "random" or
 * "crypto". Returns a function that removes the guards.
 */
export function guardAmbient(check) {
  const undos = [];
  const replace = (owner, name, value) => {
    const before = Object.getOwnPropertyDescriptor(owner, name);
    Object.defineProperty(owner, name, { value, writable: true, configurable: true });
    undos.push(() => (before ? Object.defineProperty(owner, name, before) : delete owner[name]));
  };
  const guard = (ownerName, name, source) => {
    const owner = globalThis[ownerName];
    const original = owner[name];
    replace(owner, name, (...args) => {
      check(`${ownerName}.${name}()`, source);
      return original.apply(owner, args);
    });
  };
  guard("Date", "now", "time");
  guard("performance", "now", "time");
  guard("Math", "random", "random");
  guard("crypto", "getRandomValues", "crypto");
  guard("crypto", "randomUUID", "crypto");

  const guarded = new Proxy(Date, {
    apply(Native) {
      check("Date()", "time");
      return Native();
    },
    construct(Native, args, kind) {
      if (args.length === 0) check("new Date()", "time");
      return Reflect.construct(Native, args, kind);
    },
  });
  replace(Date.prototype, "constructor", guarded);
  replace(globalThis, "Date", guarded);

  return () => {
    for (const undo of undos) undo();
  };
}
