import type { LucideIcon } from "lucide-preact";
import type { ComponentChildren } from "preact";

interface Props {
  icon: LucideIcon;
  title: string;
  /** What to do first, and at most one button. It must fit the viewer's rights. */
  children?: ComponentChildren;
}

/** Stands in for a list that has no items yet. */
export function Empty({ icon: Icon, title, children }: Props) {
  return (
    <div class="empty-state">
      <Icon aria-hidden="true" size={32} strokeWidth={1.5} />
      <p class="empty-title">{title}</p>
      <div class="empty-advice">{children}</div>
    </div>
  );
}
