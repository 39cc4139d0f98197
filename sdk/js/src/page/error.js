// The error of an operation, for pages and for extensions.

/** An operation failed: `kind` and `code` are for programs, the message for people. */
export class AlthingError extends Error {
  constructor({ kind, message, cause, refusal, retry_after_ms }, options) {
    super(message, options);
    this.name = "AlthingError";
    this.kind = kind;
    this.code = cause ?? undefined;
    this.refusal = refusal;
    this.retryAfterMs = retry_after_ms ?? undefined;
  }
}
