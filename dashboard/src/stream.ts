// A stream of events from the node, read with `fetch`: an `EventSource` cannot send a token.

import { createParser, type EventSourceMessage } from "eventsource-parser";
import { Away, Refusal, refusalIn, request } from "./api.ts";
import type { Fallback } from "./fallback.ts";
import { readAnswer } from "./json.ts";

/**
 * Streams that this browser holds to one node. Without TLS it opens six connections, and calls need
 * some of them; a window beyond these asks every now and then.
 */
const STREAMS_MAX = 3;
/** The fallback polls if a stream takes longer than this to begin. */
const BEGIN_MS_MAX = 2_000;
/** The node sends a keep-alive every 15 seconds. */
const KEEP_ALIVE_MS_MAX = 17_000;
const SILENCE_MAX_MS = 40_000;

/** Runs `work` if one of the browser's streams is free, and says whether it did. */
export async function inSlot(work: () => Promise<void>): Promise<boolean> {
  if (!navigator.locks) {
    await work();
    return true;
  }
  for (let slot = 0; slot < STREAMS_MAX; slot += 1) {
    const done = await navigator.locks.request(
      `althing.live.${slot}`,
      { ifAvailable: true },
      async (lock) => {
        if (lock) await work();
        return lock !== null;
      },
    );
    if (done) return true;
  }
  return false;
}

interface Listener {
  /** If not empty, the stream begins behind this event. */
  lastId?: string;
  /** Whether the stream sends nothing until there is a change, so that its headers must prove that it works. */
  beginsIdle?: boolean;
  fallback: Fallback;
  onOpen: (headers: Headers) => void;
  onEvent: (event: EventSourceMessage) => void;
  /** Any sign of life. */
  onData?: () => void;
}

/** Reads the stream at `path` to its end. A refusal or a broken connection is thrown. */
export async function listen(path: string, signal: AbortSignal, listener: Listener): Promise<void> {
  signal.throwIfAborted();
  const { lastId = "", beginsIdle, fallback, onOpen, onEvent, onData } = listener;
  const own = new AbortController();
  const stop = () => own.abort();
  signal.addEventListener("abort", stop);
  let silence = setTimeout(stop, SILENCE_MAX_MS);
  fallback.postpone(BEGIN_MS_MAX);
  try {
    const headers: Record<string, string> = lastId === "" ? {} : { "last-event-id": lastId };
    const response = await request(path, { headers, signal: own.signal });
    if (!response.ok || !response.body) {
      throw refusalIn(readAnswer(await response.text()), response.status);
    }
    if (beginsIdle) fallback.postpone(KEEP_ALIVE_MS_MAX);
    onOpen(response.headers);
    const events = createParser({
      onEvent(event) {
        if (event.event === "refused") throw refusalIn(readAnswer(event.data), 200);
        onEvent(event);
      },
    });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      clearTimeout(silence);
      silence = setTimeout(stop, SILENCE_MAX_MS);
      fallback.postpone(KEEP_ALIVE_MS_MAX);
      events.feed(piece.value);
      onData?.();
    }
  } catch (error) {
    // A silent stream is no failure while polls get through. The caller opens the next one.
    if (own.signal.aborted && !signal.aborted && fallback.isWorking) return;
    if (error instanceof Refusal || error instanceof Away) throw error;
    throw new Away("The connection to the node was lost. Reconnecting…");
  } finally {
    fallback.stop();
    clearTimeout(silence);
    signal.removeEventListener("abort", stop);
  }
}
