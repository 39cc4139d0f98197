// An app sends a browser without its cookie to the page, which sends it back. If the cookie is lost each time, that
// would never end, and browsers stop only loops of HTTP redirects.

const KEY = "althing.app-bounces.";
const BOUNCES_MAX = 3;
const WINDOW_MS = 60_000;

/** Records that `app` has sent this tab to the page. Returns false if that keeps happening. */
export function allowBounce(app: string): boolean {
  const now = Date.now();
  try {
    const earlier: number[] = JSON.parse(sessionStorage.getItem(KEY + app) ?? "[]");
    const recent = earlier.filter((ms) => Math.abs(now - ms) < WINDOW_MS);
    if (recent.length >= BOUNCES_MAX) return false;
    sessionStorage.setItem(KEY + app, JSON.stringify([...recent, now]));
  } catch {
    // A browser without storage forgets the token too, so each round stops at the sign-in.
  }
  return true;
}
