// Sends changes. A change is done, refused, never sent, or has an unknown outcome.

import { useEffect, useRef, useState } from "preact/hooks";
import { refreshAll } from "./answer.ts";
import { Away, call, isDenied, Refusal } from "./api.ts";
import { link } from "./live.ts";
import { server } from "./moving/server.ts";
import type { Input, Operation, Output } from "./operations.ts";
import { DOUBLE_CLICK_MS } from "./settled.ts";

/** The node was offline before the change went out. */
export class NotSent extends Error {}

/** The change was sent, but no answer arrived. */
export class Unanswered extends Error {}

/** Sends one change. A component that shows its outcome has `useSender`. */
export async function change<Name extends Operation>(
  operation: Name,
  input: Input<Name>,
): Promise<Output<Name>> {
  if (link.value.state === "away") await reach();
  try {
    return await call(operation, input);
  } catch (error) {
    if (error instanceof Away)
      throw new Unanswered("The connection was lost before the node answered.");
    // A node that is cut off from the others may have passed the change on.
    if (error instanceof Refusal && error.kind === "unavailable") {
      throw new Unanswered(error.message);
    }
    throw error;
  }
}

/** Checks whether the node is back, with a harmless query. */
async function reach(): Promise<void> {
  try {
    await call("query:house.show.v1");
  } catch (error) {
    if (error instanceof Away) throw new NotSent("The node is not responding.");
    // A node that refuses the question answers.
  }
}

export type Sending<T> =
  | { state: "idle" | "waiting" }
  | { state: "done"; answer: T }
  /** `isBack`: the node was offline in the meantime, and it or another member answers again. */
  | { state: "failed"; error: Error; isBack: boolean };

/** Whether sending it again would be denied too. */
export function isRefused(sending: Sending<unknown>): boolean {
  return sending.state === "failed" && isDenied(sending.error);
}

/** Resolves to null if the operation failed, or if the component is gone by then. */
export type Send<Allowed extends Operation = Operation> = <Name extends Allowed>(
  operation: Name,
  input: Input<Name>,
) => Promise<Output<Name> | null>;

export interface Sender<Allowed extends Operation> {
  sending: Sending<Output<Allowed>>;
  /** Disables the button that sends: until the answer, and for as long as a double click lasts. */
  isBusy: boolean;
  /** Sends a change, or a question whose answer is shown in the same place. */
  send: Send<Allowed>;
  /** Clears the last answer, because the user has moved on. */
  forget: () => void;
}

/**
 * A component that shows `sending.answer` names its operations in `Allowed`. One that its own change
 * removes passes the answer on through `onAnswer`, which is called even if the component is gone.
 */
export function useSender<Allowed extends Operation = Operation>(
  onAnswer?: (answer: Output<Allowed>) => void,
): Sender<Allowed> {
  const [sending, setSending] = useState<Sending<Output<Allowed>>>({ state: "idle" });
  const [recentSends, setRecentSends] = useState(0);
  const isGone = useRef(false);
  useEffect(() => {
    const stops = [
      link.watch(() => {
        if (link.value.state === "live") setSending(afterReturn);
      }),
      server.watch(() => setSending(afterReturn)),
    ];
    return () => {
      isGone.current = true;
      for (const stop of stops) stop();
    };
  }, []);
  const send: Send<Allowed> = async (operation, input) => {
    setSending({ state: "waiting" });
    setRecentSends((count) => count + 1);
    setTimeout(() => setRecentSends((count) => count - 1), DOUBLE_CLICK_MS);
    const { left } = server.value;
    try {
      const isQuery = operation.startsWith("query:");
      const answer = await (isQuery ? call(operation, input) : change(operation, input));
      if (!isQuery) refreshAll();
      // `Name` is one of `Allowed`, but the compiler cannot follow that through `Output`.
      const output = answer as Output<Operation> as Output<Allowed>;
      setSending({ state: "done", answer: output });
      onAnswer?.(output);
      return isGone.current ? null : answer;
    } catch (error) {
      const why = error instanceof Error ? error : new Error(String(error));
      setSending({ state: "failed", error: why, isBack: left.aborted });
      return null;
    }
  };
  const forget = () => setSending((last) => (last.state === "waiting" ? last : { state: "idle" }));
  return { sending, isBusy: sending.state === "waiting" || recentSends > 0, send, forget };
}

function afterReturn<T>(last: Sending<T>): Sending<T> {
  if (last.state !== "failed") return last;
  if (last.error instanceof NotSent || last.error instanceof Away) return { state: "idle" };
  return last.error instanceof Unanswered ? { ...last, isBack: true } : last;
}
