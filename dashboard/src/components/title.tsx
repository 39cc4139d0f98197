import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { house } from "../live.ts";
import { wasOpened } from "../route.ts";

/**
 * The heading of a page, and the title of the tab. After a link is followed, it gets the focus, so a screen reader
 * announces the new page, and the next Tab stays on it.
 */
export function Title(props: { children: ComponentChildren; tab: string }) {
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    if (wasOpened()) heading.current?.focus({ preventScroll: true });
  }, []);
  const home = house.value?.name;
  useEffect(() => {
    document.title = home && home !== props.tab ? `${props.tab} · ${home}` : props.tab;
  }, [home, props.tab]);
  return (
    <h1 ref={heading} tabIndex={-1}>
      {props.children}
    </h1>
  );
}
