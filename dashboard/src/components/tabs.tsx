import { useAccess } from "../access.ts";
import { tabsAt } from "../menu.ts";
import type { Route } from "../route.ts";

/** Links between the screens that share one entry of the navigation. */
export function Tabs({ here }: { here: Route }) {
  const tabs = tabsAt(here, useAccess());
  if (tabs.length === 0) return null;
  return (
    <nav class="section-tabs" aria-label="Tabs">
      {tabs.map(({ name, href, isCurrent }) => (
        <a key={name} href={href} aria-current={isCurrent ? "page" : undefined}>
          {name}
        </a>
      ))}
    </nav>
  );
}
