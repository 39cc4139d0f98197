// The access token, stored for this browser and this origin.

import { Cell } from "./cell.ts";
import { parse, to } from "./route.ts";

const KEY = "althing.token";
const ACCEPTOR_KEY = "althing.accepted-by";
const TOKEN = /^[\w.~+/=-]+$/;

/** The token; none while nobody is signed in. */
export const token = new Cell<string | null>(null);
/** Why a person has to sign in again. */
export const refusal = new Cell<string | null>(null);

/** Whether the token holds for this tab alone, because the browser has another one. */
export const isTabOnly = new Cell(false);

type Store = "localStorage" | "sessionStorage";
const BROWSER: Store = "localStorage";
const TAB: Store = "sessionStorage";

/** Takes the token out of the address, or out of what this browser keeps. */
export function start(): void {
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
  refusal.value = null;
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

/** Forgets `refused`, unless someone has signed in with another token in the meantime. */
export function signOut(reason: string | null, refused = token.value): void {
  if (token.value !== refused) return;
  refusal.value = reason;
  for (const place of [TAB, BROWSER]) if (stored(place) === refused) store(place, null);
  // A rejected link must not appear to work by showing the data of the browser's own token.
  use(reason === null ? stored(BROWSER) : null);
}

/** The node that accepted the token last. */
export function lastAcceptor(): string | null {
  return stored(placeOfToken(), ACCEPTOR_KEY);
}

export function rememberAcceptor(node: string): void {
  if (lastAcceptor() !== node) store(placeOfToken(), node, ACCEPTOR_KEY);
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
    if (key === KEY && value !== stored(place)) window[place].removeItem(ACCEPTOR_KEY);
    if (value === null) window[place].removeItem(key);
    else window[place].setItem(key, value);
  } catch {
    // The browser keeps nothing: the token lasts until the page is loaded again.
  }
}
