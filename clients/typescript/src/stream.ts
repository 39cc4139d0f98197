// Server-sent events that go on after a broken connection.

import type { IncomingMessage } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { type Connection, type Message, refusal } from "./connection.js";
import { AlthingError, unavailable } from "./error.js";
import { perform, type Request } from "./failover.js";
import type { Member } from "./member.js";
import type { Members } from "./members.js";

/** The node sends something every 15 seconds. */
const SILENCE_MAX_MS = 45_000;
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 10_000;
/** A stream that lasted so long has worked, even if nothing happened. */
const STEADY_MS = 5_000;

/** Something that happened, and the id after which to go on. */
export interface Followed<T> {
  id: string;
  data: T;
}

/** Where a stream begins: now, unless one of these is given. */
export interface Begin {
  /** Index of the first entry. */
  from?: number;
  /** The id after which to go on. */
  lastId?: string;
  /** Ends the stream. */
  signal?: AbortSignal;
}

interface Opened {
  member: Member;
  connection: Connection;
  answer: IncomingMessage;
  at: number;
}

/** The start of a stream. Ids hold at every member: one that lags catches up before it answers. */
function opening(path: string, lastId: string | undefined, signal?: AbortSignal): Request<Opened> {
  const headers: Record<string, string> = lastId === undefined ? {} : { "last-event-id": lastId };
  const message: Message = { method: "GET", path, headers, timeoutMs: SILENCE_MAX_MS, signal };
  return {
    async send(member, connection) {
      return { member, connection, answer: await connection.open(message), at: performance.now() };
    },
    // Another member may keep older entries, know a newer token, or have room for a stream.
    isFaultOfMember: (error) => error.kind !== "invalid",
    signal,
  };
}

/**
 * Follows the stream at `path`, at whichever member serves it, and misses nothing.
 * An error is thrown if no member serves it at the start, or if time does not mend it.
 */
export async function* follow<T>(
  members: Members,
  path: string,
  query: Record<string, string | undefined>,
  begin: Begin,
): AsyncGenerator<Followed<T>, void, void> {
  const { signal } = begin;
  let { from, lastId } = begin;
  let isKnown = false;
  let pauseMs = PAUSE_MIN_MS;
  while (!signal?.aborted) {
    const given = Object.entries({ ...query, from: from?.toString() });
    const asked = new URLSearchParams(
      given.filter((pair): pair is [string, string] => pair[1] !== undefined),
    );
    let opened: Opened | undefined;
    let askedMs = 0;
    try {
      opened = await perform(members, opening(`${path}?${asked}`, lastId, signal));
      const { answer } = opened;
      isKnown = true;
      // Where the stream begins, in case it breaks before the first event.
      if (lastId === undefined) from ??= Number(answer.headers["althing-index"]) + 1;
      for await (const event of events<T>(answer)) {
        lastId = event.id;
        pauseMs = PAUSE_MIN_MS;
        yield event;
      }
    } catch (error) {
      if (signal?.aborted) return;
      if (!isKnown || !(error instanceof AlthingError) || !isPassing(error)) throw error;
      if (opened && error.kind === "unavailable") members.failed(opened.member);
      askedMs = error.retryAfterMs ?? 0;
    } finally {
      opened?.connection.close();
    }
    if (opened && performance.now() - opened.at >= STEADY_MS) pauseMs = PAUSE_MIN_MS;
    await sleep(Math.max(pauseMs, askedMs), undefined, signal && { signal }).catch(() => {});
    pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS);
  }
}

function isPassing(error: AlthingError): boolean {
  return error.kind === "unavailable" || error.kind === "exhausted";
}

/** The events of one connection. The event `refused` is thrown. */
async function* events<T>(answer: IncomingMessage): AsyncGenerator<Followed<T>, void, void> {
  let [name, id, data] = ["", "", ""];
  for await (const line of lines(answer)) {
    const colon = line.indexOf(": ");
    const value = line.slice(colon + 2);
    if (line.startsWith("event: ")) name = value;
    else if (line.startsWith("id: ")) id = value;
    else if (line.startsWith("data: ")) data += value;
    else if (line === "" && data !== "") {
      if (name === "refused") throw refusal(data) ?? unavailable(`the stream ended: ${data}`);
      yield { id, data: JSON.parse(data) };
      [name, data] = ["", ""];
    }
  }
}

async function* lines(answer: IncomingMessage): AsyncGenerator<string, void, void> {
  let rest = "";
  try {
    for await (const piece of answer.setEncoding("utf8")) {
      const whole = (rest + piece).split("\n");
      rest = whole.pop() ?? "";
      yield* whole;
    }
  } catch (error) {
    throw unavailable(`the stream broke: ${error}`, error);
  }
}
