// The node's service worker at an app's host. If that host is silent, it sends the tab to the page, which finds a
// living member. It reads no storage and takes no messages, because the app's scripts share both.
//
// The node writes OPEN_URL, the page's route that opens this app, in front of this file.

/** Most responses come sooner, and need no probe. */
const PROBE_AFTER_MS = 500;
const PROBE_MS_MAX = 2_000;

self.addEventListener("install", () => self.skipWaiting());
self.addEventListener("fetch", (event) => {
  const { method, mode, destination } = event.request;
  // The node must see a frame's request as the browser made it, to refuse those of other origins.
  if (method === "GET" && mode === "navigate" && destination === "document") {
    event.respondWith(load(event.request));
  }
});

async function load(request) {
  const response = fetch(request);
  const pause = new Promise((resolve) => setTimeout(resolve, PROBE_AFTER_MS));
  const early = await Promise.race([response, pause]).catch(() => null);
  if (early) return early;
  // The node answers the probe itself, so a slow app passes.
  const signal = AbortSignal.timeout(PROBE_MS_MAX);
  const probe = fetch(self.location.pathname, { method: "HEAD", cache: "no-store", signal });
  return Promise.race([response.catch(() => probe), probe]).then(
    () => response,
    () => detour(new URL(request.url)),
  );
}

function detour({ pathname, search, hash }) {
  // A sign-in address holds a ticket, which must go no further.
  const path = pathname.startsWith("/.althing/") ? "/" : pathname + search + hash;
  return Response.redirect(`${OPEN_URL}?spare&path=${encodeURIComponent(path)}`, 303);
}
