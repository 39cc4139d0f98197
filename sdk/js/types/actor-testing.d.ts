import type { Actor } from "./actor.js";

export { ContractError } from "./index.js";

// biome-ignore lint/suspicious/noExplicitAny: a test looks into states and messages freely
type Json = any;

/** Actors in memory. A refusal throws a `ContractError`, and then nothing but the logs has changed. */
export class Stage {
  /** All lines so far. */
  logs: { actor: string; level: "debug" | "info" | "warn" | "error"; text: string }[];
  /** All messages that actors have sent. */
  sent: { sender: string; to: string; message: Json }[];
  /** Those of them that could not be delivered. */
  letters: { to: string; message: Json; reason: string }[];
  /** Makes an actor, and gives its first state. */
  spawn(id: string, actor: Actor): Json;
  /** Gives the state after `message`. Before it returns, it delivers all messages that follow. */
  send(id: string, message: unknown): Json;
  /** The state of an actor. */
  state(id: string): Json;
  /** Lets `actor` take over the actor `id` from another version, and gives the new state. */
  migrate(id: string, actor: Actor, fromVersion: string): Json;
}
