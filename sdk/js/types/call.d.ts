import type { components, Operations } from "./operations.js";

type Refusal = components["schemas"]["Error"];

/** Name of an operation, like `query:kv.get.v1`. */
export type Operation = keyof Operations;
/** The input of an operation. */
export type Input<Name extends Operation> = Operations[Name]["input"];
/** The output of an operation. */
export type Output<Name extends Operation> = Operations[Name]["output"];
/** The arguments of a call. An input without a required field may be left out. */
export type Arguments<Name extends Operation, Rest extends unknown[] = []> =
  Record<never, never> extends Input<Name>
    ? [input?: Input<Name>, ...Rest]
    : [input: Input<Name>, ...Rest];

/** An operation failed: `kind` and `code` are for programs, the message for people. */
export class AlthingError extends Error {
  constructor(error: Refusal, options?: ErrorOptions);
  readonly kind: Refusal["kind"];
  /** The node's `cause`, like `disk-full`, if it names one. JavaScript keeps `cause` for the underlying exception. */
  readonly code: string | undefined;
  /** The `code` and `data` with which a contract has refused. A crash has none. */
  readonly refusal: Refusal["refusal"];
  /** Milliseconds after which another try may succeed, if the node can tell. */
  readonly retryAfterMs: number | undefined;
}
