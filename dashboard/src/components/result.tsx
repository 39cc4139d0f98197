import type { ComponentChildren } from "preact";
import type { Sending } from "../send.ts";
import type { Answer } from "../types.ts";
import { Failure } from "./failure.tsx";
import { ShowAnswer } from "./outcome.tsx";

interface Props {
  sending: Sending<Answer>;
  label: string;
  /** What a person can do next. */
  children?: ComponentChildren;
}

/** The result of a call or a query. */
export function Result({ sending, label, children }: Props) {
  if (sending.state === "idle") return null;
  return (
    <section class="card" aria-label={label} aria-live="polite">
      {sending.state === "waiting" && <p class="soft">Waiting for the answer…</p>}
      {sending.state === "done" && <ShowAnswer answer={sending.answer} />}
      <Failure sending={sending} />
      {children}
    </section>
  );
}
