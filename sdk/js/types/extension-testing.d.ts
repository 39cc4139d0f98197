import type {
  Bytes,
  Client,
  Event,
  Extension,
  Input,
  Limits,
  Operation,
  Output,
  Reading,
  Response,
} from "./extension.js";

/** The writer of the changes that `MockHost.owner` makes. */
export const OWNER: string;

/** Stands in for the manifest, which the mock does not read. */
export interface Manifest {
  name?: string;
  settings?: Record<string, string>;
  limits?: Partial<Limits>;
  /** By default, the extension hears the whole tree. */
  events?: string[];
}

/** The sender and the content of a request. Give at most one of `body`, `json` and `form`. */
export interface RequestOptions {
  /** `owner` by default. */
  visitor?: string;
  /** The label of a webhook, which replaces the visitor. */
  hook?: string;
  headers?: Record<string, string | string[]>;
  body?: Bytes;
  json?: unknown;
  form?: Record<string, string>;
}

/**
 * A realm with one extension and one owner. It runs the operations on entries, sidecars, bytes of
 * capsules and keys. Of the limits, it enforces the sizes of payload and reply.
 */
export class MockHost {
  constructor(manifest?: Manifest);
  /** The extension's client. */
  readonly client: Client;
  /** A person's client. No denial holds for it, and its changes become events. */
  readonly owner: Client;
  /** The extension's calls so far. */
  readonly calls: { operation: string; input: unknown }[];
  /** The extension's log so far. */
  readonly logs: { level: "debug" | "info" | "warn" | "error"; text: string }[];
  /** The notices sent so far. */
  readonly notices: Input<"action:alarm.notify.v1">[];
  /** The MQTT messages published so far. */
  readonly mqttMessages: Input<"action:mqtt.publish.v1">[];
  /** The demands on devices so far. */
  readonly demands: Input<"action:switch.demand.v1">[];
  /** Runs `init`, as an install does. One resync takes the place of all earlier events. */
  start<E extends Extension>(kind: new (client: Client) => E): E;
  /** Runs `cleanup`. */
  stop(extension: Extension): void;
  /** Sends a request to a fresh instance. Throws if the handler fails or a body exceeds its limit. */
  request(
    kind: new (client: Client) => Extension,
    method: string,
    target: string,
    options?: RequestOptions,
  ): Response;
  /** Adds an event behind the waiting ones. */
  emit(event: Event): void;
  /** Queues a firing of the schedule `name`. */
  fire(name: string, dueUs?: number): void;
  /** Queues a reading. `null` stands for a faulty sensor. */
  measure(series: string, value: number | null, fields?: Partial<Reading>): void;
  /** Queues an event that `contract` emitted. */
  emitFromContract(contract: string, topic: string, payload?: unknown): void;
  /** Runs one attempt at a job, and gives its result. Its key is `job-ID`. */
  runJob(
    extension: Extension,
    type: string,
    args?: object,
    options?: { id?: number; attempt?: number },
  ): unknown;
  /** Delivers all waiting events. After a throw, its event waits for the next call. */
  settle(extension: Extension): void;
  /** Denies an operation to the extension. A pattern that ends with `*` stands for all names that begin so. */
  deny(pattern: string): void;
  /** Takes back the `deny` of the same pattern. */
  allow(pattern: string): void;
  /** Lets `answer` serve `operation`. It may throw an `AlthingError`. A query's upload arrives as `data_base64`. */
  answer<Name extends Operation>(
    operation: Name,
    answer: (input: Input<Name>) => Partial<Output<Name>>,
  ): void;
}
