// Shows only what the node has confirmed. Names go into `textContent`, so they are never read as HTML.

const REFRESH_MS = 3_000;
const TIMEOUT_MS = 8_000;

const find = (selector) => document.querySelector(selector);
const clone = (template) => find(template).content.firstElementChild.cloneNode(true);

let queue = Promise.resolve();
let shownItems;

/** Sends one request at a time, so that an older list never replaces a newer one. */
function send(path, options) {
  const sent = queue.then(() => fetchList(path, options)).then(show);
  queue = sent.catch(() => {});
  return sent;
}

async function fetchList(path, options) {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(path, { ...options, signal, cache: "no-store" }).catch(() => null);
  if (response === null) throw new Error("There is no connection.");
  if (response.ok) return response.json();
  if (response.status === 400) throw new Error(await response.text());
  if ([401, 403].includes(response.status)) throw new Error("Reload the page to sign in.");
  throw new Error("The list is unavailable right now.");
}

function show({ visitor, items }) {
  find("#visitor").textContent = `Signed in as ${visitor}`;
  find("#problem").textContent = "";
  // Rebuilding an unchanged list would take the focus from its buttons.
  if (JSON.stringify(items) === shownItems) return;
  shownItems = JSON.stringify(items);
  find("#items").replaceChildren(...items.map(itemRow));
  find("#empty").hidden = items.length > 0;
}

function itemRow({ id, name, by }) {
  const row = clone("#item");
  row.querySelector(".name").textContent = name;
  row.querySelector(".by").textContent = by ? `added by ${by}` : "";
  const tick = row.querySelector("button");
  tick.setAttribute("aria-label", `Tick off ${name}`);
  tick.addEventListener("click", () => {
    tick.disabled = true;
    change(`Ticking off ${name}`, id, { method: "DELETE" });
  });
  return row;
}

/** Shows a change as pending until it is confirmed. A retry has the same id, so it adds no duplicate. */
function change(description, id, options) {
  const note = clone("#change");
  const [text, retry] = note.children;
  async function attempt() {
    text.textContent = "Saving…";
    retry.hidden = true;
    try {
      await send(`items/${encodeURIComponent(id)}`, options);
      note.remove();
    } catch (error) {
      text.textContent = `${description} was not confirmed. ${error.message}`;
      retry.hidden = false;
      note.scrollIntoView({ block: "center" });
    }
  }
  retry.addEventListener("click", attempt);
  find("#pending").append(note);
  attempt();
}

async function refresh() {
  try {
    if (!document.hidden) await send("items");
  } catch (error) {
    find("#problem").textContent = `${error.message} What you see may be out of date.`;
  }
  setTimeout(refresh, REFRESH_MS);
}

find("form").addEventListener("submit", (event) => {
  event.preventDefault();
  const input = find("input");
  const name = input.value.trim();
  input.value = "";
  input.focus();
  if (name !== "") change(`Adding ${name}`, crypto.randomUUID(), { method: "PUT", body: name });
});

refresh();
