/**
 * Write actors for Althing in JavaScript. An actor is a state in JSON, and a function from a message and
 * that state to the next state:
 *
 *     import { actor, object, send, u32 } from "althing/actor";
 *
 *     export default actor({
 *       message: object({ add: u32.min(1) }),
 *       state: object({ count: u32.max(5000) }),
 *       init: () => ({ count: 0 }),
 *       handle({ add }, state) {
 *         state.count += add;
 *         if (state.count >= 1000) send("alarm", { count: state.count });
 *         return state;
 *       },
 *     });
 *
 * A message must fit the type `message`, and then `messageContract` sees it. Each state must fit the type
 * `state`, and then `stateContract` sees it. A contract refuses with `ensure`, or by returning false.
 * Then nothing is stored or sent, and the outcome has the reason.
 *
 * An actor has no clock, no randomness and no keyspace. It knows neither its id nor the sender of a
 * message, so the message must bring each such fact. `Date.now()` and `Math.random()` throw.
 *
 * `althing/actor/testing` runs the same code in Node.js.
 *
 * @module
 */

export { ContractError, ensure } from "../errors.js";
export * as log from "../log.js";
export * from "../public-types.js";
export { actor, send } from "./actor.js";
export { event, kv } from "./event.js";
