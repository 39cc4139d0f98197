const form = document.querySelector("form");
const problem = document.querySelector("#problem");

/** Sends a request to the app, and shows the message that it returns. */
async function show(path, options) {
  try {
    const response = await fetch(path, options);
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
