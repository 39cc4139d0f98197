import type { ComponentChildren } from "preact";
import { isKind } from "../../api.ts";
import { to } from "../../route.ts";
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
      <Problem error={error} />
      {!isKind(error, "not-found") && children}
    </div>
  );
}
