import type { ComponentChildren } from "preact";
import type { Sending } from "../send.ts";
import { announce } from "./announcement.tsx";
import { Failure } from "./failure.tsx";

/** Gives what was typed into the field `name`. */
export type Typed = (name: string) => string;

interface Props {
  /** The form's name for a screen reader. */
  label: string;
  /** The label of its button. */
  submits: string;
  /** What is announced on success. Null if the result takes the form's place, so that nothing closes. */
  done: string | null;
  sender: { sending: Sending<unknown>; isBusy: boolean };
  /** Sends the change. Resolves to null or false if that has failed, as `send` does. */
  save: (typed: Typed) => Promise<unknown>;
  /** Called on success and by Cancel. A form without it stays, and has no such button. */
  close?: (() => void) | undefined;
  /** Whether the fields cannot be sent as they are. */
  isOff?: boolean;
  class?: string;
  children?: ComponentChildren;
}

/** A form that changes something. It sends once, keeps what was typed after a refusal, and says when it has succeeded. */
export function Form({ label, submits, done, sender, save, close, children, ...props }: Props) {
  const isOff = sender.isBusy || props.isOff;
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    if (isOff) return;
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    if (!(await save((name) => String(fields.get(name) ?? "")))) return;
    if (done === null) return;
    announce(done);
    close?.();
  };
  return (
    <form class={props.class ?? "card"} aria-label={label} onSubmit={submit}>
      {children}
      <div aria-live="polite">
        <Failure sending={sender.sending} />
      </div>
      <div class="buttons">
        <button type="submit" disabled={isOff}>
          {submits}
        </button>
        {close && (
          <button type="button" onClick={close}>
            Cancel
          </button>
        )}
      </div>
    </form>
  );
}
