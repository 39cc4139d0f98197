import type { LucideIcon } from "lucide-preact";
import type { ComponentChildren } from "preact";

interface Props {
  icon: LucideIcon;
  href: string;
  title: string;
  /** The lines below the title, each in a `<small>`. */
  children: ComponentChildren;
}

/** A tile that leads somewhere, with its icon in a disc. */
export function EmblemLink({ icon: Icon, href, title, children }: Props) {
  return (
    <a class="emblem-row emblem-link" href={href}>
      <span class="emblem lit">
        <Icon aria-hidden="true" size={20} />
      </span>
      <b>{title}</b>
      {children}
    </a>
  );
}
