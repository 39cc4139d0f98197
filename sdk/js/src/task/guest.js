// The host of a task, and the exports of its component. Imported inside a component only.

import worker from "althing:task/host@1.0.0";
import random from "wasi:random/random@0.2.12";
import { start } from "../runtime/index.js";
import { sleep } from "../runtime/sleep.js";
import { Passing, Permanent } from "./failure.js";
import { attempt, describe } from "./task.js";

/** A function of the worker whose error, which comes as a payload, becomes a `Failure`. */
function asked(call) {
  return (...args) => {
    try {
      return call(...args);
    } catch (error) {
      if (error?.payload?.tag === undefined) throw error;
      const { tag, val } = error.payload;
      throw tag === "permanent" ? new Permanent(val) : new Passing(val);
    }
  };
}

function source(reader) {
  return { read: asked((length) => reader.read(length)), close: () => reader[Symbol.dispose]() };
}

function sink(writer) {
  return { write: asked((bytes) => writer.write(bytes)), close: () => writer[Symbol.dispose]() };
}

const host = {
  open: asked((input) => source(worker.open(input))),
  create: asked((name) => sink(worker.create(name))),
  put: asked(worker.put),
  progress: worker.progress,
  /** The world has no levels, so each but the usual one stands before the text. */
  log: (level, text) => worker.log(level === "info" ? text : `${level}: ${text}`),
  isCancelled: worker.isCancelled,
  sleep,
  scratch: worker.scratch,
  setScratch: asked(worker.setScratch),
  checkpoint: asked(worker.checkpoint),
  openFile: asked((folder, path) => source(worker.openFile(folder, path))),
  connect: asked((address) => {
    const [reader, writer] = worker.connect(address);
    return [source(reader), sink(writer)];
  }),
};

/** The exports of the component. Called once, in the build. */
export function exported(task) {
  const description = describe(task);
  start(host, random.getRandomBytes);
  const run = (job) => {
    try {
      return attempt(task, job).toWellFormed();
    } catch (failure) {
      const tag = failure instanceof Permanent ? "permanent" : "passing";
      throw { tag, val: String(failure.message).toWellFormed() };
    }
  };
  return { work: { describe: () => description, run } };
}
