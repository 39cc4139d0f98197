// The service worker. It keeps the page's own files, and handles no other request.
//
// A browser remembers the address behind a name for a minute, also if that machine is dead. The kept page opens
// all the same, and finds a living member by itself.

declare const self: ServiceWorkerGlobalScope;
/** The build writes this in front of the worker. So each new page makes a new worker, which browsers install. */
declare const PAGE: { script: string; assets: string[] };

const NETWORK_MS_MAX = 2_000;
const PREFIX = "althing-page:";
const CACHE = PREFIX + PAGE.assets.join();

self.addEventListener("install", (event) => event.waitUntil(install()));
self.addEventListener("activate", (event) => event.waitUntil(activate()));
self.addEventListener("fetch", (event) => {
  const { method, mode, url } = event.request;
  const { origin, pathname } = new URL(url);
  if (method !== "GET" || origin !== self.location.origin) return;
  if (mode === "navigate" && pathname === "/") event.respondWith(page(event));
  else if (PAGE.assets.includes(pathname)) event.respondWith(asset(pathname));
});

async function install(): Promise<void> {
  await (await caches.open(CACHE)).addAll(PAGE.assets);
  if (!(await keep(await fetchPage()))) throw new Error("the node serves another page by now");
  await self.skipWaiting();
}

async function activate(): Promise<void> {
  const old = (await caches.keys()).filter((name) => name.startsWith(PREFIX) && name !== CACHE);
  await Promise.all(old.map((name) => caches.delete(name)));
  await self.clients.claim();
}

/** The node's page if it comes soon, else the kept one. */
async function page(event: FetchEvent): Promise<Response> {
  const fresh = fetchPage();
  // The policy in its headers names the members, so the kept page must follow.
  event.waitUntil(fresh.then((response) => keep(response.clone())).catch(() => {}));
  const late = new Promise<null>((resolve) => setTimeout(() => resolve(null), NETWORK_MS_MAX));
  const response = await Promise.race([fresh.catch(() => null), late]);
  // A proxy answers with 502 for a dead node.
  if (response !== null && response.status < 500) return response;
  return (await kept("/")) ?? fresh;
}

/** Not the browser's own request, whose address may end in a token. */
function fetchPage(): Promise<Response> {
  return fetch("/", { redirect: "manual" });
}

/** Keeps a page, unless it is of another build than the kept assets. Says whether it did. */
async function keep(response: Response): Promise<boolean> {
  if (!response.ok || !(await response.clone().text()).includes(PAGE.script)) return false;
  await (await caches.open(CACHE)).put("/", response);
  return true;
}

/** The name of an asset changes with its content, so a kept one is never old. */
async function asset(path: string): Promise<Response> {
  return (await kept(path)) ?? fetch(path);
}

function kept(path: string): Promise<Response | undefined> {
  return caches.match(path, { cacheName: CACHE, ignoreVary: true });
}

export {};
