// One attempt at a job, as a task sees it. The types and texts are in task.d.ts.

import { host } from "../host.js";
import { bytesOf } from "../utf8.js";
import { checkedCount, checkedText } from "./checks.js";
import { Reader, Writer } from "./streams.js";

export class Job {
  constructor({ id, attempt, inputs, places }) {
    Object.assign(this, { id, attempt, inputs, places });
  }

  open(input) {
    return new Reader(input, host().open(checkedText("open: the input", input)));
  }

  create(name) {
    return new Writer(name, host().create(checkedText("create: the name", name)));
  }

  put(name, value) {
    host().put(checkedText("put: the name", name), bytesOf(value));
  }

  progress(done, total = 0, note = "") {
    host().progress(
      checkedCount("progress: done", done),
      checkedCount("progress: the total", total),
      checkedText("progress: the note", note),
    );
  }

  isCancelled() {
    return host().isCancelled();
  }

  sleep(ms) {
    host().sleep(checkedCount("sleep: the time", ms));
  }

  scratch(key) {
    return host().scratch(checkedText("scratch: the key", key));
  }

  setScratch(key, value) {
    const bytes = value === null ? null : bytesOf(value);
    host().setScratch(checkedText("setScratch: the key", key), bytes);
  }

  checkpoint() {
    host().checkpoint();
  }

  openFile(folder, path) {
    const source = host().openFile(
      checkedText("openFile: the folder", folder),
      checkedText("openFile: the path", path),
    );
    return new Reader(`${folder}/${path}`, source);
  }

  connect(address) {
    const [source, sink] = host().connect(checkedText("connect: the address", address));
    return { reader: new Reader(address, source), writer: new Writer(address, sink) };
  }
}
