// An operation's output that stays up to date while a component shows it.

import { useEffect, useState } from "preact/hooks";
import { Away, call, isKind } from "./api.ts";
import { Cell } from "./cell.ts";
import { type Json, write } from "./json.ts";
import { applied, link } from "./live.ts";
import { server } from "./moving/server.ts";
import type { Input, Operation, OperationWithOptionalInput, Output } from "./operations.ts";

const POLL_EVERY_MS = 1_000;
/** A request that takes longer may never be answered, so it no longer holds back the next poll. */
const PENDING_MS_MAX = 15_000;
const PENDING_CHECK_MS = 100;

export interface Answered<T> {
  /** The last answer; it stays while the node is offline. */
  value: T | null;
  error: Error | null;
}

/** The last answers: a page that is opened again is there at once, also while the node is offline. */
const known = new Map<string, unknown>();
const KNOWN_MAX = 50;

function keep(question: string, value: unknown): void {
  known.delete(question);
  known.set(question, value);
  const [oldest] = known.keys();
  if (known.size > KNOWN_MAX && oldest !== undefined) known.delete(oldest);
}

export function forgetAnswers(): void {
  known.clear();
}

const asks = new Cell(0);

/** Asks everything that is shown again, at once: the person has just changed something. */
export function refreshAll(): void {
  asks.value += 1;
}

interface State<T> {
  question: string;
  value: T | null;
  error: Error | null;
}

/** The output of an operation, refreshed after each change in the realm. */
export function useAnswer<Name extends OperationWithOptionalInput>(
  operation: Name,
): Answered<Output<Name>>;
export function useAnswer<Name extends Operation>(
  operation: Name,
  input: Input<Name>,
): Answered<Output<Name>>;
export function useAnswer<Name extends Operation>(
  operation: Name,
  input = {} as Input<Name>,
): Answered<unknown> {
  return usePolled(write({ operation, input: input as Json }), () => call(operation, input));
}

interface Polling {
  /** The shortest time from one question to the next. */
  everyMs?: number;
  /** Whether the answer changes as time passes, also while nothing else does. */
  ages?: boolean;
}

/**
 * Asks now, and after each change of the realm. `question` names all that `get` asks for: while it stays
 * the same, one answer follows the other.
 */
export function usePolled<T>(
  question: string,
  get: () => Promise<T>,
  { everyMs = POLL_EVERY_MS, ages = false }: Polling = {},
): Answered<T> {
  const first = (): State<T> => ({
    question,
    value: (known.get(question) as T | undefined) ?? null,
    error: null,
  });
  const [state, setState] = useState(first);

  useEffect(() => {
    let isOver = false;
    let asked = 0;
    let askedMs = 0;
    let pauseMs = everyMs;
    let shown = 0;
    let isPending = false;
    let timer: ReturnType<typeof setTimeout> | null = null;
    const ask = async () => {
      asked += 1;
      askedMs = Date.now();
      isPending = true;
      const turn = asked;
      const next = await get().then(
        (value) => ({ question, value, error: null }),
        (error: Error) => ({ question, value: null, error }),
      );
      if (turn === asked) isPending = false;
      // A slow answer must not take the place of a newer one.
      if (isOver || turn < shown) return;
      shown = turn;
      pauseMs = next.error ? POLL_EVERY_MS : everyMs;
      if (next.value !== null) keep(question, next.value);
      setState((last) => merge(last.question === question ? last : first(), next));
      if (isTransient(next.error)) retrySoon();
    };
    const askIfIdle = () => {
      timer = null;
      // Requests that pile up behind a slow node would make it slower still.
      if (isPending && Date.now() - askedMs < PENDING_MS_MAX) {
        timer = setTimeout(askIfIdle, PENDING_CHECK_MS);
      } else {
        void ask();
      }
    };
    const askSoon = () => {
      const pause = Math.max(0, askedMs + pauseMs - Date.now());
      timer ??= setTimeout(askIfIdle, pause);
    };
    const pollIfLive = () => {
      if (link.value.state === "live" && document.visibilityState === "visible") askSoon();
    };
    /** No further change may come to trigger another attempt, and one that has come may wait for the full pause. */
    const retrySoon = () => {
      if (timer === null) return pollIfLive();
      clearTimeout(timer);
      timer = null;
      askSoon();
    };
    const clock = ages ? setInterval(pollIfLive, everyMs) : undefined;
    void ask();
    const stops = [
      applied.watch(askSoon),
      link.watch(askSoon),
      server.watch(askSoon),
      asks.watch(ask),
    ];
    return () => {
      isOver = true;
      if (timer !== null) clearTimeout(timer);
      clearInterval(clock);
      for (const stop of stops) stop();
    };
    // All that `get` asks for is in `question`.
  }, [question]);

  return state.question === question ? state : first();
}

function isTransient(error: Error | null): boolean {
  return error instanceof Away || isKind(error, "unavailable") || isKind(error, "exhausted");
}

function merge<T>(last: State<T>, next: State<T>): State<T> {
  if (next.error) return { ...last, error: next.error };
  // The same answer stays the same object, so nothing is drawn or filled in again.
  const isSame = last.error === null && last.value !== null && same(last.value, next.value);
  return isSame ? last : next;
}

function same(one: unknown, other: unknown): boolean {
  return write(one as Json) === write(other as Json);
}
