// Counts up to a limit.
//
// Messages:
//   {"add": {"by": 2}}
//   {"limit": {"to": 100}}
//   "reset"

import { actor, choice, either, ensure, log, object, u32 } from "althing/actor";

const COUNT = u32.max(1_000_000);

export default actor({
  // Messages and states are JSON, and must fit these types.
  message: either(
    object({ add: object({ by: u32.min(1).max(1000) }) }),
    object({ limit: object({ to: COUNT }) }),
    choice("reset"),
  ),
  state: object({ count: COUNT, limit: COUNT }),

  init() {
    return { count: 0, limit: 10 };
  },

  handle(message, state) {
    if (message === "reset") {
      log.info(`begins again after ${state.count}`);
      state.count = 0;
    } else if ("add" in message) {
      state.count += message.add.by;
    } else {
      state.limit = message.limit.to;
    }
    return state;
  },

  // Runs before `handle`, for the rules that depend on the state.
  messageContract(message, state) {
    ensure(message !== "reset" || state.count > 0, "it is at 0 already");
  },

  // What must be true of every state, whatever the message was.
  stateContract({ count, limit }) {
    ensure(count <= limit, `${count} is more than the limit, which is ${limit}`);
  },
});
