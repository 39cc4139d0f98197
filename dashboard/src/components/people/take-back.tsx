import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { JsonObject } from "../../json.ts";
import { useSender } from "../../send.ts";
import { Failure } from "../failure.tsx";

interface Props {
  operation: string;
  input: JsonObject;
  children: ComponentChildren;
}

/** An item of a list with the button that ends it. That cannot be undone, so the button asks first. */
export function TakeBack({ operation, input, children }: Props) {
  const [isAsking, setAsking] = useState(false);
  const { sending, send } = useSender();
  return (
    <li class="apart wraps">
      <div>
        {children}
        <div aria-live="polite">
          <Failure sending={sending} />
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
            onClick={() => send(operation, input)}
          >
            Take it back
          </button>
        )}
      </div>
    </li>
  );
}
