import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { JsonObject } from "../../json.ts";
import { asError } from "../../live.ts";
import { useSender } from "../../send.ts";
import { Failure } from "../failure.tsx";

interface Props {
  operation: string;
  input: JsonObject;
  /** Gives the changes that must come first. */
  before?: () => Promise<[operation: string, input: JsonObject][]>;
  children: ComponentChildren;
}

/** An item of a list with the button that ends it. That cannot be undone, so the button asks first. */
export function TakeBack({ operation, input, before, children }: Props) {
  const [isAsking, setAsking] = useState(false);
  const [error, setError] = useState<Error | null>(null);
  const { sending, send } = useSender();
  const takeBack = async () => {
    setError(null);
    try {
      for (const change of (await before?.()) ?? []) {
        if ((await send(...change)) === null) return;
      }
      await send(operation, input);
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
      <div class="buttons">
        <button type="button" onClick={() => setAsking(!isAsking)}>
          {isAsking ? "Keep it" : "Take back…"}
        </button>
        {isAsking && (
          <button
            type="button"
            class="problem"
            disabled={sending.state === "waiting"}
            onClick={takeBack}
          >
            Take it back
          </button>
        )}
      </div>
    </li>
  );
}
