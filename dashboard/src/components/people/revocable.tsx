import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { asError } from "../../live.ts";
import type { Send } from "../../send.ts";
import { useSender } from "../../send.ts";
import { Failure } from "../failure.tsx";

interface Props {
  /** Sends the changes that end the item. */
  revoke: (send: Send) => Promise<unknown>;
  /** Default: whether the token may revoke grants. */
  isAllowed?: boolean;
  /** The labels of the button that asks, and of the one that confirms. */
  words?: [asks: string, confirms: string];
  /** What the user should know before revoking. */
  warning?: ComponentChildren;
  /** Further buttons. */
  buttons?: ComponentChildren;
  /** Shown on a line of its own. */
  below?: ComponentChildren;
  children: ComponentChildren;
}

/** A list item with a button that revokes it. That cannot be undone, so the button asks first. */
export function Revocable({ revoke, isAllowed, words, warning, buttons, below, children }: Props) {
  const [asks, confirms] = words ?? ["Revoke…", "Revoke it"];
  const access = useAccess();
  const [isAsking, setAsking] = useState(false);
  const [error, setError] = useState<Error | null>(null);
  const { sending, send } = useSender();
  const revokeNow = async ({ detail }: MouseEvent) => {
    // This button appears under the pointer, so the second click of a double click must not count.
    if (detail > 1) return;
    setError(null);
    try {
      await revoke(send);
    } catch (failure) {
      setError(asError(failure));
    }
  };
  return (
    <li class="apart wraps">
      <div>
        {children}
        <div aria-live="polite">
          <Failure sending={error ? { state: "failed", error, isBack: false } : sending} />
        </div>
      </div>
      {isAsking && warning}
      <div class="buttons">
        {!isAsking && buttons}
        {(isAllowed ?? access.maySomewhere("revoke")) && (
          <button type="button" onClick={({ detail }) => detail < 2 && setAsking(!isAsking)}>
            {isAsking ? "Keep it" : asks}
          </button>
        )}
        {isAsking && (
          <button
            type="button"
            class="problem"
            disabled={sending.state === "waiting"}
            onClick={revokeNow}
          >
            {confirms}
          </button>
        )}
      </div>
      {below}
    </li>
  );
}
