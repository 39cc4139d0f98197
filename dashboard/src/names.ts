// The names that the node knows for public keys. Nobody reads 64 hexadecimal digits.

import { call } from "./api.ts";
import { Cell } from "./cell.ts";
import { titles } from "./titles/store.ts";
import { isolated } from "./words.ts";

const ASK_AGAIN_MS = 5_000;

export const names = new Cell<ReadonlyMap<string, string>>(new Map());

let askedMs = 0;
let timer: ReturnType<typeof setTimeout> | undefined;
/** By key, as the node lists them. */
let listed: [key: string, name: string][] = [];

/** The title of a person comes before the name of their token. */
function update(): void {
  const titled = Object.entries(titles.value.given.people);
  names.value = new Map([...listed, ...titled].map(([key, name]) => [key, isolated(name)]));
}
titles.watch(update);

export function nameOf(key: string): string {
  return names.value.get(key) ?? "an unnamed key";
}

/** The author's name, for the start of a sentence. Entries without an author come from the realm. */
export function whoIs(author: string | null | undefined): string {
  if (typeof author !== "string") return "The realm";
  return names.value.get(author) ?? "An unnamed key";
}

/** Asks for the names again if one of `keys` has none yet: it may be new. */
export function learn(keys: Iterable<string | null>): void {
  const isKnown = [...keys].every((key) => key === null || names.value.has(key));
  if (isKnown) return;
  // Put off, and not dropped, because nothing may come later that asks for these keys again.
  timer ??= setTimeout(ask, Math.max(0, askedMs + ASK_AGAIN_MS - Date.now()));
}

function ask(): void {
  timer = undefined;
  askedMs = Date.now();
  call("query:name.list.v1").then(
    (known) => {
      // A key may have several names; the first is the one that a person gave.
      listed = known.names.toReversed().map(({ key, name }) => [key, name]);
      update();
    },
    // Keys stay without names where the token may not read them.
    () => {},
  );
}

export function forgetNames(): void {
  clearTimeout(timer);
  timer = undefined;
  askedMs = 0;
  listed = [];
  update();
}
