// Lets a screen use its application's contract and files, as the person who is signed in.
// The node serves this at /.althing/contract.js. `althing build` writes its types.

/** Long enough for a browser to forget a dead machine's address, and to find a living one. */
const PATIENCE_MS = 180_000;
/** The node sends something on a stream every five seconds, and answers a call within ten. */
const SILENCE_MS = 12_000;
const PAUSE_MS = 1_000;

/** `code` and `data` are what the contract gave, if it has refused. */
export class Refusal extends Error {
  name = "Refusal";

  constructor({ kind, message, refusal, retry_after_ms }) {
    super(message);
    this.kind = kind;
    this.code = refusal?.code ?? null;
    this.data = refusal?.data ?? null;
    this.isPassing = kind === "unavailable" || retry_after_ms !== undefined;
  }
}

/** The keys that the realm may forget. They go with the next call. */
const answered = [];

/** Calls a method. It takes effect once, however often this has to send it. */
export async function call(method, args = {}) {
  const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
  const headers = { "idempotency-key": key, "idempotency-release": answered.splice(0).join() };
  let isInDoubt = false;
  const send = () =>
    ask("call", { method, args }, headers).catch((error) => {
      isInDoubt ||= error.kind === "unavailable";
      throw error;
    });
  try {
    return await patiently(send);
  } catch (error) {
    if (!isInDoubt || error.code !== null) throw error;
    throw unavailable(`This may or may not have happened. ${error.message}`);
  } finally {
    // An attempt without an answer may still be on its way, and must find the key.
    if (!isInDoubt) answered.push(key);
  }
}

export function query(method, args = {}) {
  return patiently(() => ask("query", { method, args }));
}

/** Stores a `File`, and gives its path in the realm. */
export async function upload(file, name = file.name ?? "upload") {
  const response = await post(`files/${encodeURIComponent(name)}`, { body: file });
  return (await response.json()).path;
}

/** The address of an upload, for `src` or `href`. */
export function fileUrl(path) {
  return `/.althing/files/${path.split("/").slice(-2).map(encodeURIComponent).join("/")}`;
}

const followers = new Set();
let connection = new AbortController();

/**
 * Gives `onAnswer` the query's answer now, and after each change. `onError` gets a refusal or the loss of the connection,
 * after which `onAnswer` runs again once there is an answer. Returns a function that stops this.
 */
export function follow(method, args, onAnswer, onError = reportError) {
  const follower = { method, args, onAnswer, onError, last: null };
  followers.add(follower);
  reconnect();
  return () => followers.delete(follower) && reconnect();
}

// Without TLS, a browser has six connections for all tabs of an app.
document.addEventListener("visibilitychange", reconnect);

/** All queries of a tab share one stream. */
function reconnect() {
  connection.abort();
  connection = new AbortController();
  const { signal } = connection;
  queueMicrotask(() => keepFollowing([...followers], signal));
}

async function keepFollowing(current, signal) {
  const queries = current.map(({ method, args }) => ({ method, args }));
  while (queries.length > 0 && !signal.aborted && !document.hidden) {
    try {
      for await (const { query, output, error } of events(queries, signal)) {
        if (query === undefined) throw new Refusal(error);
        if (!signal.aborted) tell(current[query], output, error && new Refusal(error));
      }
    } catch (thrown) {
      if (signal.aborted) return;
      const error = asRefusal(thrown);
      for (const follower of current) tell(follower, undefined, error);
      if (!error.isPassing) return;
    }
    await pause();
  }
}

function tell(follower, output, error) {
  const news = JSON.stringify([output, error?.message]);
  if (news === follower.last) return;
  follower.last = news;
  // On its own, so that a listener's mistake does not end the stream.
  queueMicrotask(() => (error ? follower.onError(error) : follower.onAnswer(output)));
}

/** The data of each server-sent event. A machine that has died closes no connection, so silence ends it too. */
async function* events(queries, stopped) {
  const ended = new AbortController();
  const watch = () => setTimeout(() => ended.abort(), SILENCE_MS);
  let timer = watch();
  try {
    const signal = AbortSignal.any([stopped, ended.signal]);
    const response = await post("live", { body: JSON.stringify(queries), signal });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      clearTimeout(timer);
      timer = watch();
      const lines = (rest + piece.value).split("\n");
      rest = lines.pop();
      for (const line of lines) if (line.startsWith("data: ")) yield JSON.parse(line.slice(6));
    }
  } finally {
    clearTimeout(timer);
    ended.abort();
  }
}

async function patiently(send) {
  const endsMs = performance.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await send();
    } catch (error) {
      if (!error.isPassing || performance.now() > endsMs) throw error;
    }
    await pause();
  }
}

async function ask(route, input, headers = {}) {
  const options = { headers, body: JSON.stringify(input), signal: AbortSignal.timeout(SILENCE_MS) };
  try {
    return (await (await post(route, options)).json()).output;
  } catch (error) {
    throw asRefusal(error);
  }
}

async function post(route, options) {
  const response = await fetch(`/.althing/${route}`, { method: "POST", ...options }).catch((error) => {
    throw asRefusal(error);
  });
  if (response.ok) return response;
  const { error } = await response.json().catch(() => ({}));
  throw error ? new Refusal(error) : ofStatus(response.status);
}

/** The node turns a visitor away with a whole page. */
function ofStatus(status) {
  if (status >= 500) return unavailable("The app is not available right now.");
  const message = {
    401: "You are signed out. Reload the page to sign in.",
    403: "You no longer have access to this app.",
    404: "This app has been removed or changed. Reload the page.",
  }[status];
  const kind = status === 404 ? "not-found" : "denied";
  return new Refusal({ kind, message: message ?? `The app answers ${status}.` });
}

function asRefusal(error) {
  return error instanceof Refusal ? error : unavailable("The house does not answer right now.");
}

function unavailable(message) {
  return new Refusal({ kind: "unavailable", message });
}

function pause() {
  return new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
}
