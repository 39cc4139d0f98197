// The access token, stored for this browser and this origin.

import { Cell } from "./cell.ts";
import { parse, to } from "./route.ts";

const KEY = "althing.token";
const ACCEPTOR_KEY = "althing.accepted-by";
const ENDED_KEY = "althing.ended";
const RESIDENT_KEY = "althing.resident";
const TOKEN = /^[\w.~+/=-]+$/;

/** A token counts as a link until it has shown the rights of somebody who lives here. */
type Ended = "link" | "sign-in";

/** The token; none while nobody is signed in. */
export const token = new Cell<string | null>(null);
/** Why the last attempt to sign in has failed. */
export const refusal = new Cell<string | null>(null);
/** What the node has rejected last in this tab. A guest may reload the page, and must still learn that. */
export const ended = new Cell<Ended | null>(null);

/** Whether the token holds for this tab alone, because the browser has another one. */
export const isTabOnly = new Cell(false);

type Store = "localStorage" | "sessionStorage";
const BROWSER: Store = "localStorage";
const TAB: Store = "sessionStorage";

/** Takes the token out of the address, or out of what this browser keeps. */
export function start(): void {
  ended.value = stored(TAB, ENDED_KEY) as Ended | null;
  restore();
  takeFromAddress();
  window.addEventListener("hashchange", takeFromAddress);
  // Another tab signed in or out.
  window.addEventListener("storage", (event) => {
    if (event.key === KEY || event.key === null) restore();
  });
}

function restore(): void {
  use(stored(TAB) ?? stored(BROWSER));
}

function use(next: string | null): void {
  isTabOnly.value = next !== null && (stored(BROWSER) ?? next) !== next;
  token.value = next;
}

export function signIn(given: string): void {
  if (!TOKEN.test(given)) {
    refusal.value = "That is not a token. A token contains only letters, digits and _.";
    return;
  }
  noteEnded(null);
  store(TAB, null);
  store((stored(BROWSER) ?? given) === given ? BROWSER : TAB, given);
  use(given);
}

/** Lets the token of this tab replace the browser's. */
export function keepForBrowser(): void {
  store(BROWSER, token.value);
  store(TAB, null);
  use(token.value);
}

/** Forgets the token of this tab, because the person wants that. */
export function signOut(): void {
  forget(token.value);
  noteEnded(null);
  use(stored(BROWSER));
}

/** Forgets a token that the node has rejected, unless someone has signed in with another one in the meantime. */
export function endSession(rejected: string | null): void {
  // A last poll may go out without a token, just after the person has signed out.
  if (rejected === null || token.value !== rejected) return;
  noteEnded(stored(placeOfToken(), RESIDENT_KEY) === null ? "link" : "sign-in");
  forget(rejected);
  // A rejected link must not appear to work by showing the data of the browser's own token.
  use(null);
}

function forget(gone: string | null): void {
  for (const place of [TAB, BROWSER]) if (stored(place) === gone) store(place, null);
}

function noteEnded(what: Ended | null): void {
  refusal.value = null;
  ended.value = what;
  store(TAB, what, ENDED_KEY);
}

/** The node that accepted the token last. */
export function lastAcceptor(): string | null {
  return stored(placeOfToken(), ACCEPTOR_KEY);
}

export function rememberAcceptor(node: string): void {
  if (lastAcceptor() !== node) store(placeOfToken(), node, ACCEPTOR_KEY);
}

export function rememberResident(isSo: boolean): void {
  store(placeOfToken(), isSo ? "yes" : null, RESIDENT_KEY);
}

function placeOfToken(): Store {
  return isTabOnly.value ? TAB : BROWSER;
}

/** The token in a pasted text, which is either the token itself or an address that contains it. */
export function tokenIn(text: string): string {
  const found = /#(?:.*&)?token=([^&\s]+)/.exec(text);
  return found?.[1] ?? text.trim();
}

function takeFromAddress(change?: HashChangeEvent): void {
  if (!/^#(?:.*&)?token=/.test(location.hash)) return;
  const given = tokenIn(location.hash);
  const before = change ? new URL(change.oldURL).hash : to.house;
  const next = parse(before).page === "open-app" ? before : to.house;
  // Gone before anything else happens: the address may be copied, shown or kept by the browser.
  history.replaceState(null, "", location.pathname + next);
  signIn(given);
}

function stored(place: Store, key = KEY): string | null {
  try {
    return window[place].getItem(key);
  } catch {
    return null;
  }
}

function store(place: Store, value: string | null, key = KEY): void {
  try {
    if (key === KEY && value !== stored(place))
      for (const fact of [ACCEPTOR_KEY, RESIDENT_KEY]) window[place].removeItem(fact);
    if (value === null) window[place].removeItem(key);
    else window[place].setItem(key, value);
  } catch {
    // The browser keeps nothing: the token lasts until the page is loaded again.
  }
}
