import type { ComponentChildren } from "preact";
import { hasCause, isKind } from "../../api.ts";
import { to } from "../../route.ts";
import { Command } from "../command.tsx";
import { Problem } from "../problem.tsx";
import { Title } from "../title.tsx";

interface Props {
  /** Absent on the main jobs page. */
  title?: string;
  error: Error | null;
  children: ComponentChildren;
}

/** The parts that all pages of jobs share. */
export function Frame({ title, error, children }: Props) {
  const isUnswitched = hasCause(error, "semantics-too-old");
  return (
    <div class="jobs">
      {title !== undefined && (
        <p class="crumbs">
          <span>
            <a href={to.jobs}>Jobs</a>
          </span>
        </p>
      )}
      <Title tab={title ?? "Jobs"}>{title ?? "Jobs"}</Title>
      {isUnswitched ? <Unswitched /> : <Problem error={error} />}
      {!isKind(error, "not-found") && children}
    </div>
  );
}

function Unswitched() {
  return (
    <div class="empty">
      <p>
        <b>Jobs require semantics 2, and this realm runs semantics 1.</b> This command checks
        whether all machines are ready:
      </p>
      <Command>althing semantics 2 --dry-run</Command>
      <p>This command switches the realm. Afterwards, no machine can run the first release.</p>
      <Command>althing semantics 2</Command>
    </div>
  );
}
