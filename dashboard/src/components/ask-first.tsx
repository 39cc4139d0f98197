import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Confirmation } from "./confirmation.tsx";

interface Props {
  /** The labels of the button that asks, and of the one that goes ahead. */
  words: [asks: string, confirms: string];
  keeps?: string;
  isOff: boolean;
  confirm: () => Promise<unknown>;
  /** What the person should know first. */
  children: ComponentChildren;
}

/** A button that gives way to its question. */
export function AskFirst({ words: [asks, confirms], confirm, children, ...props }: Props) {
  const [isAsking, setAsking] = useState(false);
  const close = () => setAsking(false);
  if (isAsking) {
    return (
      <Confirmation
        {...props}
        confirms={confirms}
        confirm={() => confirm().then(close)}
        keep={close}
      >
        <p>{children}</p>
      </Confirmation>
    );
  }
  return (
    <div class="buttons">
      <button type="button" disabled={props.isOff} onClick={() => setAsking(true)}>
        {asks}
      </button>
    </div>
  );
}
