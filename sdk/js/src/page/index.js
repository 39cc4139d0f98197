// The client for pages that a node serves. A node has this folder at `/pages/althing/`.

import { AlthingError } from "./error.js";

export { AlthingError };

/** The node's own page keeps the token under this name, for all pages of its origin. */
const TOKEN = "althing.token";

/** Runs an operation at the node that served this page. */
export async function call(operation, input = {}, { read = "linearizable", signal } = {}) {
  const query = new URLSearchParams({ read: typeof read === "number" ? `at-least=${read}` : read });
  const body = JSON.stringify(input);
  const response = await request(`/v1/call/${operation}?${query}`, { method: "POST", body, signal });
  return response.json().catch((error) => {
    throw unavailable("its answer was cut off", error, signal);
  });
}

/** As `fetch` for a path of this node, with the token. A refusal is thrown. */
export async function request(path, options = {}) {
  const url = new URL(path, location.href);
  if (url.origin !== location.origin) {
    const message = `${url.origin}: is not this node, so it gets no token; name a path`;
    throw new AlthingError({ kind: "invalid", message });
  }
  const headers = new Headers(options.headers);
  headers.set("authorization", `Bearer ${token()}`);
  const response = await fetch(url, { ...options, headers }).catch((error) => {
    throw unavailable("does not answer", error, options.signal);
  });
  if (response.status < 400) return response;
  const said = await response.json().catch(() => undefined);
  throw said?.error ? new AlthingError(said.error) : unavailable(`HTTP ${response.status}`);
}

function token() {
  const kept = sessionStorage.getItem(TOKEN) ?? localStorage.getItem(TOKEN);
  if (kept !== null) return kept;
  const message = "this browser is not signed in; open the address that `althing page` prints";
  throw new AlthingError({ kind: "denied", message });
}

/** An abort is the caller's own doing, so its error stays as it is. */
function unavailable(reason, cause, signal) {
  if (signal?.aborted) return cause;
  const message = `node at ${location.origin}: ${reason}`;
  return new AlthingError({ kind: "unavailable", message }, { cause });
}
