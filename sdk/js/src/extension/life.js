// The life of an instance, and the events that it gets.

import { finished } from "../hooks.js";

/** The topics that have their own handler. Authors may match `Event` exhaustively, so it cannot grow. */
const HANDLERS = new Map([
  ["schedule", "onSchedule"],
  ["reading", "onReading"],
]);

/** The base of an extension. Each of its methods is optional. */
export class Extension {
  constructor(client) {
    this.client = client;
  }

  init() {}

  onEvent(_event) {}

  onSchedule(_firing) {}

  onReading(_reading) {}

  onJob(job) {
    throw new TypeError(`job type ${job.type}: the extension has no onJob`);
  }

  onRequest(_request) {}

  cleanup() {}
}

/** Whether `kind` is the class of an extension. */
export function isExtension(kind) {
  return kind?.prototype instanceof Extension;
}

/** Reads an event as the host sends it. */
export function eventOf(topic, payload) {
  const fields = JSON.parse(payload);
  if (topic === "entry") return { ...fields, type: "change", kind: fields.type };
  if (topic === "resync") return { type: "resync", reason: fields.reason };
  if (topic === "published") return { ...fields, type: "published" };
  return { type: "other", topic, payload: fields };
}

/** Makes an instance, and runs its `init`. */
export function begin(kind, client) {
  const extension = finished("constructor", () => new kind(client));
  finished("init", () => extension.init());
  return extension;
}

/** Runs the event's handler, and gives `"done"` or `"more"`. */
export function deliver(extension, event) {
  if (event.type === "other" && event.topic === "job") {
    const result = finished("onJob", () => extension.onJob(event.payload));
    extension.client.call("job.answer", { value: result });
    return "done";
  }
  const hasHandler = event.type === "other" && HANDLERS.has(event.topic);
  const handler = hasHandler ? HANDLERS.get(event.topic) : "onEvent";
  const argument = hasHandler ? event.payload : event;
  const progress = finished(handler, () => extension[handler](argument)) ?? "done";
  if (progress === "done" || progress === "more") return progress;
  throw new TypeError(`${handler}: returned ${String(progress)}; return "done", "more" or nothing`);
}

/** Runs `cleanup`. */
export function end(extension) {
  finished("cleanup", () => extension.cleanup());
}
