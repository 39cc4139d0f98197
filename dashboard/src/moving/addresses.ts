// What an address says about who can reach it.

import { identity, members } from "./identity.ts";

const PRIVATE_IPV4 =
  /^(10\.\d+|192\.168|169\.254|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))(\.\d+){2}$/;
const PRIVATE_IPV6 = /^\[f([cd][\da-f]|e[89ab])[\da-f]:/;
const HOME_NAME = /^[^.:]+$|\.(local|lan|home|home\.arpa|internal|fritz\.box)$/;

/** Whether only the machine itself reaches `HOST` or `HOST:PORT`. */
export function isLoopback(address: string): boolean {
  return /^(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/.test(address);
}

/** Whether the internet has no way to `hostname`. */
export function isAtHome(hostname: string): boolean {
  return [PRIVATE_IPV4, PRIVATE_IPV6, HOME_NAME].some((pattern) => pattern.test(hostname));
}

/** Whether the page is open over HTTPS on another machine than the node's. Only such a page moves. */
export function isRemote(): boolean {
  return location.protocol === "https:" && !isLoopback(location.host);
}

/** Whether the page is open at the realm's address, or at that of a member. */
export function isKnownToMembers(): boolean {
  const urls = [identity.value?.realm_url, ...members().map(({ url }) => url)];
  return urls.some((url) => url?.replace(/:443$/, "") === location.origin);
}
