import type { components } from "./document.js";

/** A request failed: `kind` and `code` are for programs, the message for people. */
export class AlthingError extends Error {
  override readonly name: string = "AlthingError";
  readonly kind: components["schemas"]["Error"]["kind"];
  /** The node's `cause`, like `disk-full`, if it names one. JavaScript keeps `cause` for the underlying exception. */
  readonly code: string | undefined;
  /** Milliseconds after which it is worth trying again, if the node can tell. */
  readonly retryAfterMs: number | undefined;
  /** The `code` and `data` with which a contract has refused. A crash has none. */
  readonly refusal: components["schemas"]["ContractRefusal"] | undefined;

  constructor(error: components["schemas"]["Error"], options?: ErrorOptions) {
    super(error.message, options);
    this.kind = error.kind;
    this.code = error.cause;
    this.retryAfterMs = error.retry_after_ms;
    this.refusal = error.refusal;
  }
}

/** Some calls of `callAll` failed, and the others have taken effect. The details are the first failure's. */
export class CallsFailed extends AlthingError {
  override readonly name = "CallsFailed";

  /** `results` has, for each input, its output or its `AlthingError`. */
  constructor(
    readonly results: unknown[],
    first: AlthingError,
  ) {
    const failed = results.filter((result) => result instanceof AlthingError).length;
    const count = `${failed} of ${results.length} calls failed, first that of input ${results.indexOf(first)}`;
    const { kind, code, refusal } = first;
    const details = { ...(code && { cause: code }), ...(refusal && { refusal }) };
    super({ kind, message: `${count}: ${first.message}`, ...details }, { cause: first });
  }
}

export function unavailable(message: string, cause?: unknown): AlthingError {
  return new AlthingError({ kind: "unavailable", message }, { cause });
}

export function invalid(message: string): AlthingError {
  return new AlthingError({ kind: "invalid", message });
}

/** The same failure with another message. */
export function reworded(error: AlthingError, message: string): AlthingError {
  const { kind, code, retryAfterMs, cause } = error;
  const details = {
    ...(code !== undefined && { cause: code }),
    ...(retryAfterMs !== undefined && { retry_after_ms: retryAfterMs }),
  };
  return new AlthingError({ kind, message, ...details }, { cause });
}
