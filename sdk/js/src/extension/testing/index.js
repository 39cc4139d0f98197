// A host for unit tests in Node.js: a tree in memory, denials, and answers that the test gives.

import { enter } from "../../host.js";
import { Client } from "../client.js";
import { begin, deliver, end } from "../life.js";
import { serve } from "../serve.js";
import { inlined, run } from "./operations.js";
import { requestOf } from "./request.js";
import { folder, refusal, Tree, timeUs } from "./tree.js";

/** The writer of the changes that `MockHost.owner` makes. */
export const OWNER = `key:${"0".repeat(64)}`;
/** Steps of one `settle`. An extension that always wants more must not hang a test. */
const STEPS_MAX = 100_000;
/** The defaults of a manifest. */
const LIMITS = {
  calls_per_minute: 6_000,
  memory_bytes_max: 64 << 20,
  cpu_ms_max: 5_000,
  wall_ms_max: 300_000,
  payload_bytes_max: 1 << 20,
  reply_bytes_max: 4 << 20,
  jobs_max: 100,
};

export class MockHost {
  calls = [];
  logs = [];
  notices = [];
  mqttMessages = [];
  demands = [];
  #tree = new Tree();
  #heard;
  #events = [];
  #denied = new Set();
  #answers = new Map();

  constructor({ name = "mock", settings = {}, limits = {}, events = ["/"] } = {}) {
    // The mock has no rate, so no client waits.
    const client = (call, config) =>
      new Client({ call, sleep() {} }, { realm: "", member: 0, ...config });
    const config = { name, settings, limits: { ...LIMITS, ...limits } };
    this.client = client(this.#asExtension.bind(this), config);
    this.owner = client(this.#asOwner.bind(this), { name: "owner", settings: {}, limits: LIMITS });
    this.#heard = events.map(folder);
    this.#record("action:alarm.notify.v1", this.notices);
    this.#record("action:mqtt.publish.v1", this.mqttMessages);
    this.#record("action:switch.demand.v1", this.demands);
  }

  start(kind) {
    const extension = this.#logging(() => begin(kind, this.client));
    this.#events = [{ type: "resync", reason: "start" }];
    return extension;
  }

  stop(extension) {
    this.#logging(() => end(extension));
  }

  request(kind, method, target, options = {}) {
    const { limits } = this.client.config;
    const request = requestOf(method, target, options);
    within("payload", request.body, limits.payload_bytes_max);
    const response = this.#logging(() => serve(kind, this.client, request));
    within("reply", response.body, limits.reply_bytes_max);
    return response;
  }

  emit(event) {
    this.#events.push(event);
  }

  fire(name, dueUs = this.#tick()) {
    const payload = { name, due_us: dueUs, id: `${name}-${dueUs}` };
    this.emit({ type: "other", topic: "schedule", payload });
  }

  measure(series, value, fields = {}) {
    const quality = value === null ? "bad" : "good";
    const reading = { series, value, quality, unit: "", stale: false, time_us: this.#tick() };
    this.emit({ type: "other", topic: "reading", payload: { ...reading, ...fields } });
  }

  emitFromContract(contract, topic, payload = null) {
    const publisher = `program:${contract}`;
    const entry = { time_us: this.#tick(), index: this.#tree.index };
    this.emit({ type: "published", topic: `${publisher}/${topic}`, payload, publisher, ...entry });
  }

  runJob(extension, type, args = {}, { id = 1, attempt = 1 } = {}) {
    const answers = [];
    this.#record("job.answer", answers);
    const payload = { id, type, arguments: args, attempt, key: `job-${id}` };
    this.#logging(() => deliver(extension, { type: "other", topic: "job", payload }));
    return answers[0].value ?? null;
  }

  settle(extension) {
    for (let step = 0; this.#events.length > 0; step += 1) {
      if (step === STEPS_MAX) {
        throw new Error(`events: are not done after ${STEPS_MAX} steps; return "done"`);
      }
      if (this.#logging(() => deliver(extension, this.#events[0])) === "done") this.#events.shift();
    }
  }

  deny(pattern) {
    this.#denied.add(pattern);
  }

  allow(pattern) {
    this.#denied.delete(pattern);
  }

  answer(operation, answer) {
    this.#answers.set(operation, answer);
  }

  #record(operation, inputs) {
    this.answer(operation, (input) => {
      inputs.push(input);
      return {};
    });
  }

  /** Advances the log by one entry, and returns its time. */
  #tick() {
    this.#tree.index += 1;
    return timeUs(this.#tree.index);
  }

  #logging(part) {
    const before = enter({ log: (level, text) => this.logs.push({ level, text }) });
    try {
      return part();
    } finally {
      enter(before);
    }
  }

  #asOwner(operation, payload) {
    const { output, changes } = run(this.#tree, OWNER, operation, JSON.parse(payload));
    const isHeard = ({ path }) => this.#heard.some((heard) => folder(path).startsWith(heard));
    this.#events.push(...changes.filter(isHeard));
    return JSON.stringify(output);
  }

  #asExtension(operation, payload) {
    const { name, limits } = this.client.config;
    const input = JSON.parse(within("payload", payload, limits.payload_bytes_max));
    this.calls.push({ operation, input });
    const pattern = [...this.#denied].find((each) =>
      each.endsWith("*") ? operation.startsWith(each.slice(0, -1)) : operation === each,
    );
    if (pattern !== undefined) throw refusal("denied", `${operation}: the test denies ${pattern}`);
    const answer = this.#answers.get(operation);
    const output = answer
      ? answer(inlined(this.#tree, operation, input))
      : run(this.#tree, `extension:${name}`, operation, input).output;
    return within("reply", JSON.stringify(output ?? null), limits.reply_bytes_max);
  }
}

function within(name, text, most) {
  const size = Buffer.byteLength(text);
  if (size <= most) return text;
  throw refusal("invalid", `${name}: has ${size} bytes, and limits.${name}_bytes_max is ${most}`);
}
