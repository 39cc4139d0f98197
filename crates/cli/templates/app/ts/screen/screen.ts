import { call, follow } from "/.althing/contract.js";

interface Item {
  id: number;
  text: string;
  by: string;
}

const form = document.querySelector("form") as HTMLFormElement;
const list = document.querySelector("ul") as HTMLElement;
const problem = document.querySelector("[role=alert]") as HTMLElement;

function report(error: Error): void {
  problem.textContent = error.message;
}

function show(items: Item[]): void {
  problem.textContent = "";
  list.replaceChildren(...items.map(row));
}

function row({ id, text, by }: Item): HTMLElement {
  const item = document.createElement("li");
  const done = document.createElement("button");
  done.textContent = "Done";
  done.onclick = () => call("finish", { id }).catch(report);
  // With `innerHTML`, one visitor could run scripts in the browser of another.
  item.append(`${text} (${by})`, done);
  return item;
}

form.onsubmit = async (event) => {
  event.preventDefault();
  const text = String(new FormData(form).get("text"));
  // The call may wait for a machine to come back, and is not to be sent twice meanwhile.
  form.inert = true;
  await call("add", { text }).then(() => form.reset(), report);
  form.inert = false;
};

follow("open", {}, show, report);
