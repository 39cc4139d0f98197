import type { ComponentChildren } from "preact";
import { useAccess } from "../access.ts";

interface Props {
  /** A method of `sys`, or `PROGRAM/METHOD`. */
  to: string;
  /** Without a path, a grant at any path counts, because the form lets the user choose one. */
  at?: string;
  /** A sentence that takes the place of the form. */
  otherwise?: string;
  children: ComponentChildren;
}

/** Shows a form or a button only to those who may send it. */
export function Allowed({ to, at, otherwise, children }: Props) {
  const access = useAccess();
  const isAllowed = at === undefined ? access.maySomewhere(to) : access.may(to, at);
  if (isAllowed) return <>{children}</>;
  return otherwise === undefined ? null : <p class="soft">{otherwise}</p>;
}

/** No grant opens the settings of a machine. */
export function OnlyLocal({ task, children }: { task: string; children: ComponentChildren }) {
  if (useAccess().managesNode) return <>{children}</>;
  return (
    <p class="soft">
      To {task}, run <code>althing page</code> on the machine, and open the address that it prints.
    </p>
  );
}
