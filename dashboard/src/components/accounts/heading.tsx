import { type Mailbox, STATES } from "../../accounts.ts";
import { plain } from "../../words.ts";

/** The name of an account, and its state if it has one. */
export function Heading({ name, state }: { name: string; state: Mailbox["state"] | undefined }) {
  return (
    <div class="apart wraps">
      <b>{plain(name)}</b>
      {state && <span class={`dot ${STATES[state][0]}`}>{STATES[state][1]}</span>}
    </div>
  );
}
