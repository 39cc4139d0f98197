// Runs the author's functions. A call ends when its function returns, and the interpreter never runs
// the callbacks of promises. So work that waits would be lost without a sign, and so would its errors.

const REMEDY = "remove `async`, `await` and `.then`, and import modules at the top of the file";

/** `{ error }` for the first work that the running hook has left behind. */
let abandoned;

/** The result of `run`, which calls the hook `name`. Throws unless all the hook's work is done. */
export function finished(name, run) {
  abandoned = undefined;
  const result = run();
  if (typeof result === "object" && result !== null) refusePending(name, result);
  if (abandoned !== undefined) throw abandoned.error;
  return result;
}

function refusePending(name, result) {
  if (typeof result.then === "function" || Symbol.asyncIterator in result) {
    // In a unit test, Node.js would report the rejection as a second failure.
    if (result instanceof Promise) result.catch(() => {});
    throw new TypeError(`${name}: returned a promise, but a call cannot wait; ${REMEDY}`);
  }
  if (result[Symbol.toStringTag] === "Generator") {
    throw new TypeError(`${name}: returned a generator, which nothing runs; remove the \`*\``);
  }
}

/** Fails the running hook, because it has queued a callback. */
export function noteWaiting() {
  abandoned ??= { error: new TypeError(`this code waits, but a call cannot wait; ${REMEDY}`) };
}

/** Fails the running hook with the reason of a rejected promise, which no callback can handle. */
export function noteRejection(error) {
  abandoned ??= { error };
}
