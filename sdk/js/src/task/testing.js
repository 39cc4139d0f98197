/**
 * A job in memory, for unit tests in Node.js. It checks no places, and of the limits only the number of
 * open readers and writers.
 *
 *     const job = new MockJob({ inputs: { "/a": "one", "/b": "two" } });
 *     const done = job.run(Join, { name: "both" });
 *     assert.equal(fromUtf8(done.outputs.get("both")), "onetwo");
 *
 * @module
 */

import { joined } from "../bytes.js";
import { enter } from "../host.js";
import { stringified } from "../json.js";
import { bytesOf } from "../utf8.js";
import { Passing, Permanent } from "./failure.js";
import { attempt, isTask } from "./task.js";

/** Readers and writers that a worker lets an attempt have open. */
const STREAMS_MAX = 64;

export class MockJob {
  isCancelled = false;
  logs = [];
  /** What the next attempt starts from. */
  #saved = { attempts: 0, scratch: new Map() };

  constructor({ inputs = {}, places = [], files = {}, addresses = {} } = {}) {
    Object.assign(this, { inputs, places, files, addresses });
  }

  run(task, args = {}) {
    if (!isTask(task)) throw new TypeError("run: needs a task made by `task({ ... })`");
    this.#saved.attempts += 1;
    const record = {
      id: 1,
      attempt: this.#saved.attempts,
      arguments: stringified(args, "arguments"),
      inputs: Object.keys(this.inputs),
      places: [...this.places],
    };
    const worker = new Worker(this, this.#saved);
    const outer = enter(worker);
    try {
      return worker.done(attempt(task, record));
    } finally {
      enter(outer);
    }
  }
}

/** The host of one attempt. */
class Worker {
  #job;
  #saved;
  #scratch;
  /** The pieces of each file and key. */
  #outputs = new Map();
  #progress = { done: 0, total: 0, note: "" };
  #openStreams = 0;

  constructor(job, saved) {
    this.#job = job;
    this.#saved = saved;
    this.#scratch = new Map(saved.scratch);
  }

  done(value) {
    const outputs = Array.from(this.#outputs, ([name, pieces]) => [name, joined(pieces)]);
    return { value, outputs: new Map(outputs), progress: this.#progress };
  }

  open(input) {
    if (!Object.hasOwn(this.#job.inputs, input)) {
      throw new Permanent(`"${input}": is not an input of the job`);
    }
    return this.#source([bytesOf(this.#job.inputs[input])]);
  }

  create(name) {
    const pieces = this.#newOutput(name);
    return this.#stream({ write: (bytes) => pieces.push(Uint8Array.from(bytes)) });
  }

  put(name, value) {
    this.#newOutput(name).push(Uint8Array.from(value));
  }

  progress(done, total, note) {
    this.#progress = { done, total, note };
  }

  log(level, text) {
    this.#job.logs.push({ level, text });
  }

  isCancelled() {
    return this.#job.isCancelled;
  }

  sleep() {}

  scratch(key) {
    return this.#scratch.get(key)?.slice() ?? null;
  }

  setScratch(key, value) {
    if (value === null) this.#scratch.delete(key);
    else this.#scratch.set(key, Uint8Array.from(value));
  }

  checkpoint() {
    this.#saved.scratch = new Map(this.#scratch);
  }

  openFile(folder, path) {
    return this.#source([bytesOf(granted(this.#job.files, `${folder}/${path}`))]);
  }

  connect(address) {
    const answer = granted(this.#job.addresses, address);
    const answers = [];
    const write = (bytes) => answers.push(bytesOf(answer(bytes) ?? ""));
    return [this.#source(answers), this.#stream({ write })];
  }

  #newOutput(name) {
    if (this.#outputs.has(name)) {
      throw new Permanent(`output "${name}": this name is already used in the result`);
    }
    this.#outputs.set(name, []);
    return this.#outputs.get(name);
  }

  /** A source that uses up `pieces`. */
  #source(pieces) {
    const read = (length) => {
      while (pieces[0]?.length === 0) pieces.shift();
      const piece = pieces.shift() ?? new Uint8Array();
      pieces.unshift(piece.subarray(length));
      return new Uint8Array(piece.subarray(0, length));
    };
    return this.#stream({ read });
  }

  #stream(methods) {
    if (this.#openStreams === STREAMS_MAX) {
      throw new Permanent(`readers and writers: at most ${STREAMS_MAX} may be open; close some`);
    }
    this.#openStreams += 1;
    const close = () => {
      this.#openStreams -= 1;
    };
    return { ...methods, close };
  }
}

function granted(grants, name) {
  if (Object.hasOwn(grants, name)) return grants[name];
  throw new Passing(`"${name}": is not granted to this task`);
}
