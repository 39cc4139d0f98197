// Live updates from the node: one stream while the tab is visible, none while it is hidden.

import type { EventSourceMessage } from "eventsource-parser";
import { AWAY, Away, call, isDenied } from "./api.ts";
import { Cell } from "./cell.ts";
import { Fallback } from "./fallback.ts";
import { readAnswer } from "./json.ts";
import { isStranded } from "./moving/move.ts";
import { server } from "./moving/server.ts";
import { catchUp, forgetReadings, takeReadings } from "./readings.ts";
import { token } from "./session.ts";
import { inSlot, listen } from "./stream.ts";
import type { House, Readings } from "./types.ts";

const POLL_EVERY_MS = 2_000;
const PAUSE_MIN_MS = 250;
const PAUSE_MAX_MS = 15_000;

export type Link =
  | { state: "starting" | "live" }
  /** `since` is when the node was heard last, in milliseconds. */
  | { state: "away"; since: number | null; error: Error };

export const link = new Cell<Link>({ state: "starting" });
/** The newest entry that the node has applied. */
export const applied = new Cell(0);
export const house = new Cell<House | null>(null);

let lastId = "";
let heard: number | null = null;
/** Whether a stream has just begun: the log may have become shorter in between, by a restore. */
let isFirst = true;
let running: AbortController | null = null;

/** Follows the node from now on. */
export function follow(): void {
  document.addEventListener("visibilitychange", restart);
  window.addEventListener("online", restart);
  server.watch(restart);
  isStranded.watch(() => {
    // The stream would notice a silent machine much later.
    if (isStranded.value) link.value = { state: "away", since: heard, error: new Away(AWAY) };
    restart();
  });
  token.watch(() => {
    forget();
    restart();
  });
  restart();
}

/** Another token may see other things. */
function forget(): void {
  lastId = "";
  heard = null;
  house.value = null;
  applied.value = 0;
  link.value = { state: "starting" };
  forgetReadings();
}

/** Asks the node now, without the pause between two tries. */
export async function tryNow(): Promise<void> {
  try {
    await ask();
  } finally {
    restart();
  }
}

function restart(): void {
  running?.abort();
  running = null;
  if (token.value === null || document.visibilityState === "hidden") return;
  running = new AbortController();
  void run(running.signal);
}

async function run(signal: AbortSignal): Promise<void> {
  let failures = 0;
  while (!signal.aborted) {
    let pause = PAUSE_MIN_MS;
    try {
      const streamed = await inSlot(() => stream(signal, () => (failures = 0)));
      if (!streamed) {
        await ask();
        failures = 0;
        pause = POLL_EVERY_MS;
      }
    } catch (error) {
      if (signal.aborted) return;
      // A token without live updates may still have access to readings.
      if (isDenied(asError(error))) catchUp();
      failures += 1;
      isFirst = true;
      // A restarting node is back so quickly that one failure is not worth showing.
      if (failures > 1) link.value = { state: "away", since: heard, error: asError(error) };
      pause = Math.min(PAUSE_MIN_MS * 2 ** failures, PAUSE_MAX_MS);
    }
    await sleep(pause, signal);
  }
}

function stream(signal: AbortSignal, onData: () => void): Promise<void> {
  return listen("/v1/live", signal, {
    lastId,
    fallback: new Fallback(POLL_EVERY_MS, (silence) => ask(silence).then(onData)),
    onOpen() {
      isFirst = true;
      catchUp();
    },
    onEvent: take,
    onData() {
      onData();
      hear();
    },
  });
}

function take(event: EventSourceMessage): void {
  const data = readAnswer(event.data);
  if (event.event === "house") {
    show(data as unknown as House);
  } else if (event.event === "log") {
    applied.value = Number((data as { index: number }).index);
  } else if (event.event === "readings") {
    takeReadings(data as unknown as Readings);
  }
  if (event.id) lastId = event.id;
}

/** Polls once for the data that a stream would deliver. */
async function ask(signal?: AbortSignal): Promise<void> {
  const shown = await call("query:house.show.v1");
  // The stream may have delivered something newer meanwhile.
  signal?.throwIfAborted();
  show(shown);
  catchUp();
  hear();
}

function show(shown: House): void {
  house.value = shown;
  // The status of the house may be slightly older than the newest entry.
  applied.value = isFirst ? shown.index : Math.max(applied.value, shown.index);
  isFirst = false;
}

function hear(): void {
  heard = Date.now();
  if (link.value.state !== "live") link.value = { state: "live" };
}

export function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

export function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer);
      signal.removeEventListener("abort", wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    signal.addEventListener("abort", wake);
  });
}
