import { useState } from "preact/hooks";
import { hasCause } from "../../api.ts";
import type { Input, Operation } from "../../operations.ts";
import { useSender } from "../../send.ts";
import { Failure } from "../failure.tsx";

type ExtensionAction = Extract<Operation, `action:extension.${string}`>;

/** Sends actions about an extension. `outcome` shows the result of the last one. */
export function useAction() {
  const { sending, isBusy, send } = useSender();
  const [success, setSuccess] = useState("");
  const act = async <Name extends ExtensionAction>(
    operation: Name,
    input: Input<Name>,
    words = "",
  ) => {
    setSuccess(words);
    return (await send(operation, input)) !== null;
  };
  // That path is reserved for owners, so the grant that the refusal proposes would not help.
  const isForOwners = sending.state === "failed" && hasCause(sending.error, "owners-only");
  const outcome = (
    <div aria-live="polite">
      {sending.state === "waiting" && <p class="soft">Working…</p>}
      {sending.state === "done" && success !== "" && <p class="soft">{success}</p>}
      {isForOwners ? (
        <p class="soft">Only an owner of the realm may change extensions.</p>
      ) : (
        <Failure sending={sending} />
      )}
    </div>
  );
  return { act, isBusy, outcome };
}
