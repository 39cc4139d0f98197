// What was typed into a form outlasts a look at another screen: Back brings it again.

import { useEffect, useState } from "preact/hooks";
import { token } from "./session.ts";

const kept = new Map<string, unknown>();
token.watch(forgetKept);

/** Like `useState`. The value belongs to this entry of the browser's history, so a later visit starts afresh. */
export function useKept<T>(name: string, first: T) {
  const [key] = useState(() => `${visit()} ${name}`);
  const state = useState((kept.get(key) as T | undefined) ?? first);
  const [value] = state;
  useEffect(() => void kept.set(key, value), [value]);
  return state;
}

/** Call this once a form is saved or cancelled. */
export function forgetKept(): void {
  kept.clear();
}

function visit(): number {
  if (!history.state?.visit) history.replaceState({ ...history.state, visit: Math.random() }, "");
  return history.state.visit;
}
