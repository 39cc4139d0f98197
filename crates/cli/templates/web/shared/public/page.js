const form = document.querySelector("form");
const problem = document.querySelector("#problem");

/** Sends a request to the app, and shows the message that it returns. */
async function show(path, options) {
  try {
    const response = await fetch(path, options);
    // The node answers these itself, with a whole page.
    if ([401, 403].includes(response.status)) throw new Error("Reload the page to sign in.");
    if (response.status === 503) throw new Error("The app is unavailable right now.");
    if (!response.ok) throw new Error(await response.text());
    const { text, by } = await response.json();
    // With `innerHTML`, one visitor could run scripts in the browser of another.
    document.querySelector("#text").textContent = text;
    document.querySelector("#by").textContent = by ? `pinned by ${by}` : "";
    problem.textContent = "";
    return true;
  } catch (error) {
    problem.textContent = error.message;
    return false;
  }
}

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  const body = new URLSearchParams(new FormData(form));
  if (await show("pin", { method: "POST", body })) form.reset();
});

show("message");
