// Why a call fails.

import { withRemedy } from "./absent.js";
import { inspect } from "./inspect.js";

/** Characters of an unexpected error that become part of the outcome. */
const MESSAGE_CHARS_MAX = 512;
const CODE = /^[a-z0-9_-]{1,64}$/;
/** Marks the errors of every copy of the SDK. */
const BRAND = Symbol.for("althing.ContractError");

/**
 * Refuses a call. The text becomes the outcome: name the thing, the reason and the remedy. What the
 * host refuses is one too, and then has the host's kind.
 */
export class ContractError extends Error {
  constructor(message, kind = "guest-failed") {
    super(message);
    this.name = "ContractError";
    this.kind = kind;
    /** What the client gets besides the message. */
    this.refusal = { code: kind === "guest-failed" ? "refused" : kind, data: null };
  }

  /** Sets the refusal's `code`, of `a-z 0-9 - _`, and up to 4 KiB of `data`. Gives the error. */
  withCode(code, data = null) {
    if (!CODE.test(code)) throw new TypeError(`code ${code}: use 1 to 64 of a-z 0-9 - _`);
    this.refusal = { code, data };
    return this;
  }

  get [BRAND]() {
    return true;
  }

  static [Symbol.hasInstance](value) {
    const isOwn = Function.prototype[Symbol.hasInstance].call(this, value);
    return isOwn || (this === ContractError && value?.[BRAND] === true);
  }
}

/** Throws a `ContractError` with `message`, and with `code` and `data` if given, unless the condition holds. */
export function ensure(condition, message, code = "refused", data = null) {
  if (!condition) throw new ContractError(message).withCode(code, data);
}

/** A call that failed, with the text of its outcome. The cause is what the contract threw. */
export class Refused extends Error {}

/** The text of an outcome: of a `ContractError` its own, of anything else name and message. */
export function outcomeOf(error) {
  if (error instanceof ContractError) return error.message;
  let text;
  try {
    if (error instanceof Error) text = `${error.name}: ${error.message}`;
    else text = `thrown: ${typeof error === "object" ? inspect(error) : String(error)}`;
    if (error instanceof ReferenceError) text = withRemedy(text);
  } catch {
    text = "thrown: what has no text";
  }
  return text.length > MESSAGE_CHARS_MAX ? `${text.slice(0, MESSAGE_CHARS_MAX)}...` : text;
}
