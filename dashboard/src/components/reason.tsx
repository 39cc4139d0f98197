import type { ComponentChildren } from "preact";
import { plain } from "../words.ts";

/** A command or a flag, as the node names them in a remedy. */
const FOR_A_TERMINAL = /`althing |(^|[\s`])--[a-z]/;

/** The node's message. What it advises for a terminal is folded away, since most readers have none. */
export function Reason({ message, children }: { message: string; children?: ComponentChildren }) {
  const [reason = "", ...remedies] = message.split("; ");
  const first = remedies.findIndex((remedy) => FOR_A_TERMINAL.test(remedy));
  const folded = first < 0 ? [] : remedies.splice(first);
  return (
    <>
      <p class="problem" role={children ? undefined : "alert"}>
        {children} {plain([reason, ...remedies].join("; "))}
      </p>
      {folded.length > 0 && (
        <details>
          <summary>In a terminal</summary>
          <p>{plain(folded.join("; "))}</p>
        </details>
      )}
    </>
  );
}
