import type { ComponentChildren } from "preact";
import { useSettled } from "../settled.ts";

interface Props {
  /** The label of the button that goes ahead, such as "Remove it". */
  confirms: string;
  keeps?: string;
  /** Whether going ahead is impossible for now, for example while it is under way. */
  isOff?: boolean;
  confirm: () => void;
  keep: () => void;
  /** What the person should know first. */
  children?: ComponentChildren;
}

/** The question before a step that cannot be undone. It may appear under the pointer, so it takes no answer at first. */
export function Confirmation({ confirms, keeps, isOff, confirm, keep, children }: Props) {
  const isSettled = useSettled(confirms);
  return (
    <>
      {children}
      <div class="buttons">
        <button type="button" disabled={!isSettled} onClick={keep}>
          {keeps ?? "Keep it"}
        </button>
        <button type="button" class="problem" disabled={!isSettled || isOff} onClick={confirm}>
          {confirms}
        </button>
      </div>
    </>
  );
}
