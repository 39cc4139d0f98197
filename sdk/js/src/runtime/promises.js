// Notices promises that a hook starts and does not return. The build turns `async` functions into
// calls of `new Promise` and `then`, so they pass through here too.

import { noteRejection, noteWaiting } from "../hooks.js";

/** Call it after the imports: while modules load, promises do settle. */
export function watchPromises() {
  const { then } = Promise.prototype;
  // biome-ignore lint/suspicious/noThenProperty: this is the method of promises itself
  Promise.prototype.then = function (...callbacks) {
    noteWaiting();
    return then.apply(this, callbacks);
  };
  globalThis.queueMicrotask = noteWaiting;
  globalThis.Promise = new Proxy(Promise, {
    construct: (Native, [executor], kind) => Reflect.construct(Native, [watched(executor)], kind),
  });
}

function watched(executor) {
  return (resolve, reject) => {
    const fail = (error) => {
      noteRejection(error);
      reject(error);
    };
    try {
      executor(resolve, fail);
    } catch (error) {
      fail(error);
    }
  };
}
