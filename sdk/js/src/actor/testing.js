/**
 * A stage for unit tests in Node.js: actors in memory, which get their messages in the order of a realm.
 *
 *     const stage = new Stage();
 *     stage.spawn("one", Counter);
 *     assert.deepEqual(stage.send("one", { add: 2 }), { count: 2 });
 *
 * The stage counts no fuel or memory. A module is loaded once, so a variable that one message changes
 * stays changed here, but not on a node.
 *
 * @module
 */

import { ContractError, Refused } from "../errors.js";
import { enter } from "../host.js";
import { stringified } from "../json.js";
import * as actors from "./actor.js";
import { canonical } from "./canonical.js";
import { forbidAmbient } from "./pure.js";

export { ContractError };

const ID_BYTES_MAX = 128;
const STATE_BYTES_MAX = 512 << 10;
const MESSAGE_BYTES_MAX = 64 << 10;
const SENDS_MAX = 64;
const SENDS_BYTES_MAX = 256 << 10;
const HOPS_MAX = 1_024;
const WAITING_MAX = 1_024;
/** Messages that one message of a test may cause. Unlike a realm, a test waits for the last one. */
const DELIVERIES_MAX = 10_000;

export class Stage {
  logs = [];
  sent = [];
  letters = [];
  /** `{ actor, state, inbox }` by id. */
  #members = new Map();
  /** The ids of actors with waiting messages. They take turns. */
  #ready = [];

  spawn(id, actor) {
    checkId(id);
    checkActor(id, actor);
    if (this.#members.has(id)) {
      throw new ContractError(`${id}: this id is taken; choose another`, "conflict");
    }
    const state = this.#run(id, () => nextState(actor, "init", () => actors.init(actor)));
    this.#members.set(id, { actor, state, inbox: [] });
    return JSON.parse(state);
  }

  send(id, message) {
    const json = canonical("message", stringified(message, "message", true), MESSAGE_BYTES_MAX);
    const state = this.#turn(id, json, 0);
    this.#deliver();
    return JSON.parse(state);
  }

  state(id) {
    return JSON.parse(this.#member(id).state);
  }

  migrate(id, actor, fromVersion) {
    checkActor(id, actor);
    const member = this.#member(id);
    const migrated = () =>
      actor.migrate ? actors.migrate(actor, member.state, fromVersion) : member.state;
    member.state = this.#run(id, () => nextState(actor, "migrate", migrated));
    member.actor = actor;
    return this.state(id);
  }

  #member(id) {
    const member = this.#members.get(id);
    if (member === undefined) throw new ContractError(`${id}: there is no such actor`, "not-found");
    return member;
  }

  #turn(id, message, hops) {
    const member = this.#member(id);
    const { state, sends } = this.#run(id, (outbox) => turn(member, message, outbox));
    member.state = state;
    for (const { to, json } of sends) {
      this.sent.push({ sender: id, to, message: JSON.parse(json) });
      this.#post(to, json, hops + 1);
    }
    return state;
  }

  #post(to, json, hops) {
    const inbox = this.#members.get(to)?.inbox;
    const reason = obstacle(inbox, hops);
    if (reason !== undefined) {
      this.letters.push({ to, message: JSON.parse(json), reason: `${to}: ${reason}` });
      return;
    }
    if (inbox.length === 0) this.#ready.push(to);
    inbox.push({ json, hops });
  }

  #deliver() {
    for (let count = 0; this.#ready.length > 0; count += 1) {
      if (count === DELIVERIES_MAX) {
        throw new Error(`more than ${DELIVERIES_MAX} messages follow from this one; end the loop`);
      }
      const id = this.#ready.shift();
      const { inbox } = this.#member(id);
      const { json, hops } = inbox.shift();
      if (inbox.length > 0) this.#ready.push(id);
      try {
        this.#turn(id, json, hops);
      } catch (error) {
        if (!(error instanceof ContractError)) throw error;
        this.letters.push({ to: id, message: JSON.parse(json), reason: error.message });
      }
    }
  }

  /** Runs `work` as the host of the actor `id`. */
  #run(id, work) {
    const outbox = { isOpen: false, sends: [] };
    const outer = enter({
      log: (level, text) => this.logs.push({ actor: id, level, text }),
      send(to, json) {
        if (!outbox.isOpen) throw new Error("send: only `handle` may send");
        outbox.sends.push({ to, json });
      },
    });
    const allowAmbient = forbidAmbient();
    try {
      return work(outbox);
    } catch (error) {
      if (!(error instanceof ContractError)) throw error;
      throw refusal(`${id}: ${error.message}`, error.kind, error.cause);
    } finally {
      allowAmbient();
      enter(outer);
    }
  }
}

function turn({ actor, state }, message, outbox) {
  asked("message contract refused the message", () => actors.checkMessage(actor, message, state));
  asked("state contract refused the state before the message", () =>
    actors.checkState(actor, state),
  );
  const next = nextState(actor, "handle", () => {
    outbox.isOpen = true;
    const returned = actors.handle(actor, message, state);
    outbox.isOpen = false;
    return returned;
  });
  return { state: next, sends: checkedSends(outbox.sends) };
}

/** The state that `run` returns from the actor's `hook`, once the state contract has taken it. */
function nextState(actor, hook, run) {
  const what = `the state that \`${hook}\` returned`;
  const returned = explained(`${hook} failed; it logged`, "guest-failed", run);
  const state = canonical(what, returned, STATE_BYTES_MAX);
  asked(`state contract refused ${what}`, () => actors.checkState(actor, state));
  return state;
}

function checkedSends(sends) {
  const bytes = sends.reduce((sum, { to, json }) => sum + Buffer.byteLength(to + json), 0);
  if (sends.length > SENDS_MAX || bytes > SENDS_BYTES_MAX) {
    const limits = `the limits are ${SENDS_MAX} messages and ${SENDS_BYTES_MAX} bytes`;
    const text = `handle sent ${sends.length} messages with ${bytes} bytes; ${limits}`;
    throw new ContractError(text, "exhausted");
  }
  return sends.map(({ to, json }) => {
    checkId(to);
    return { to, json: canonical(`message to ${to}`, json, MESSAGE_BYTES_MAX) };
  });
}

/** Why a message cannot go into `inbox`, if there is a reason. */
function obstacle(inbox, hops) {
  if (inbox === undefined) return "there is no such actor";
  if (hops > HOPS_MAX) return `a chain has more than ${HOPS_MAX} messages`;
  if (inbox.length >= WAITING_MAX) return `${WAITING_MAX} messages are waiting already`;
  return undefined;
}

function asked(intro, check) {
  explained(intro, "contract-violation", check);
}

function explained(intro, kind, run) {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    throw refusal(`${intro}: ${error.message}`, kind, error.cause);
  }
}

function refusal(message, kind, cause) {
  return Object.assign(new ContractError(message, kind), { cause });
}

function checkId(id) {
  if (id.length <= ID_BYTES_MAX && /^[\w.-]+(\/[\w.-]+)*$/.test(id)) return;
  const rule = `use up to ${ID_BYTES_MAX} letters, digits, dots, dashes, underscores and slashes`;
  throw new ContractError(`${JSON.stringify(id)}: is not an actor id; ${rule}`, "invalid");
}

function checkActor(id, actor) {
  if (!actors.isActor(actor))
    throw new TypeError(`${id}: needs an actor made by \`actor({ ... })\``);
}
