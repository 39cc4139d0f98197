import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { asError } from "../../live.ts";
import { Unread } from "./unread.tsx";

interface Props {
  label?: string;
  icon?: ComponentChildren;
  disabled?: boolean;
  /** Asks the node for an address, and hands it to the browser. */
  start: () => Promise<void>;
}

export function Download({ label = "Download", icon, disabled = false, start }: Props) {
  const [state, setState] = useState<"idle" | "asking" | Error>("idle");
  const press = async () => {
    if (state === "asking") return;
    setState("asking");
    setState(await start().then(() => "idle" as const, asError));
  };
  return (
    <>
      <button type="button" disabled={disabled} aria-busy={state === "asking"} onClick={press}>
        {icon}
        {label}
      </button>
      {state instanceof Error && (
        <div class="below">
          <Unread error={state} />
        </div>
      )}
    </>
  );
}
