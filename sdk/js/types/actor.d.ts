import type { Refinable, Type } from "./index.js";

export { ContractError, ensure, log } from "./index.js";
export * from "./values.js";

/** The code of actors. Each function gets its own copy of the message and the state. */
export interface Definition<Message, State> {
  /** The type of each message. Without it, any JSON will do. */
  message?: Type<Message>;
  /** The type of each state. A `Map` is stored as an object. */
  state?: Type<State>;
  /** The state of a new actor. */
  init(): NoInfer<State>;
  /** The next state, which may be `state` itself. An exception costs all the fuel of the message. */
  handle(message: Message, state: State): NoInfer<State>;
  /** Refuses a message that an actor in `state` does not take, with `ensure` or by returning false. */
  messageContract?(message: Message, state: State): unknown;
  /** Refuses a state that is not allowed, in the same way. */
  stateContract?(state: State): unknown;
  /**
   * Converts the state of an actor whose version was `fromVersion`. If this fails for one actor, all of
   * them stay with the old version.
   */
  // biome-ignore lint/suspicious/noExplicitAny: only the author knows the old forms
  migrate?(state: any, fromVersion: string): NoInfer<State>;
}

/** Made by `actor`. */
export interface Actor {
  readonly message: Type<unknown>;
  readonly state: Type<unknown>;
}

/** An actor, to be exported as the default of `app.js`. */
// biome-ignore lint/suspicious/noExplicitAny: without a type, a value is any JSON
export function actor<Message = any, State = any>(definition: Definition<Message, State>): Actor;

/**
 * Sends a message to the actor `id`, once `handle` has returned and its state is stored. Only `handle` may
 * send: at most 64 messages, with 256 KiB in all.
 */
export function send(id: string, message: unknown): void;

/** An event that a subscription delivers. It has at most one of the three fields with data. */
export interface Event {
  program: string;
  topic: string;
  /** Index of the log entry. */
  index: number;
  data?: unknown;
  data_text?: string;
  data_base64?: string;
  /** Whether the data were too long for a message. */
  truncated: boolean;
}

/** The type of a subscription's message, as one of the forms in `either`. */
export const event: Refinable<{ event: Event }>;

/** The change of a key. A key or value that is not text comes as bytes. */
export type Change =
  | { kind: "written"; key: string | Uint8Array; value: string | Uint8Array }
  | { kind: "deleted" | "too-long"; key: string | Uint8Array };

/** The change that an event reports, or null if the event is about something else. */
export function kv(event: Event): Change | null;
