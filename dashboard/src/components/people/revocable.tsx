import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { asError } from "../../live.ts";
import type { Send } from "../../send.ts";
import { useSender } from "../../send.ts";
import { Confirmation } from "../confirmation.tsx";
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
  const { sending, isBusy, send } = useSender();
  const revokeNow = async () => {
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
      {isAsking ? (
        <Confirmation
          confirms={confirms}
          isOff={isBusy}
          confirm={revokeNow}
          keep={() => setAsking(false)}
        >
          {warning}
        </Confirmation>
      ) : (
        <div class="buttons">
          {buttons}
          {(isAllowed ?? access.maySomewhere("revoke")) && (
            <button type="button" onClick={() => setAsking(true)}>
              {asks}
            </button>
          )}
        </div>
      )}
      {below}
    </li>
  );
}
