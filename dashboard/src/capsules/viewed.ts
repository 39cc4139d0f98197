// The open photo has an entry in the browser's history, so Back closes the viewer and stays in the folder.

import { useEffect, useRef, useState } from "preact/hooks";

/** Safari refuses more than ten changes of the history a second, and a held key makes thirty. */
const NOTE_AFTER_MS = 150;

function inHistory(): string | null {
  const viewed: unknown = history.state?.viewed;
  return typeof viewed === "string" ? viewed : null;
}

/** Makes the page that a link leads to open `path` in its viewer. */
export function viewOnArrival(click: MouseEvent, path: string): void {
  // These keys open the link elsewhere.
  if (click.ctrlKey || click.metaKey || click.shiftKey || click.altKey) return;
  const open = () => history.replaceState({ viewed: path }, "");
  window.addEventListener("popstate", open, { once: true });
}

export function useViewed() {
  const [path, setPath] = useState(inHistory);
  const isLeaving = useRef(false);
  useEffect(() => {
    const follow = () => {
      isLeaving.current = false;
      setPath(inHistory());
    };
    window.addEventListener("popstate", follow);
    return () => window.removeEventListener("popstate", follow);
  }, []);
  useEffect(() => {
    const note = () => path && inHistory() && history.replaceState({ viewed: path }, "");
    const timer = setTimeout(note, NOTE_AFTER_MS);
    return () => clearTimeout(timer);
  }, [path]);
  return {
    path,
    open(viewed: string) {
      history.pushState({ viewed }, "");
      setPath(viewed);
    },
    /** Shows another photo, if the viewer is still open. */
    turnTo(next: string) {
      setPath((now) => now && next);
    },
    close() {
      // A second step back would leave the folder.
      if (isLeaving.current || inHistory() === null) return;
      isLeaving.current = true;
      history.back();
    },
  };
}
