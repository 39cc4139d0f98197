import { useState } from "preact/hooks";
import { useAnswer } from "../../answer.ts";
import { type Person, usePeople } from "../../people.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Form, type Typed } from "../form.tsx";

/** The private folders that nobody can open, because their holders are gone. */
export function UnheldFolders() {
  const people = usePeople() ?? [];
  const folders = useAnswer("query:private.list.v1").value?.folders ?? [];
  const unheld = folders.filter(({ holders }) => holders.length === 0);
  const [isOpen, setOpen] = useState(false);
  if (unheld.length === 0 || people.length === 0) return null;
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Private folders that nobody can open</summary>
      <ul class="list padded">
        {isOpen && unheld.map(({ path }) => <Unheld key={path} path={path} people={people} />)}
      </ul>
    </details>
  );
}

function Unheld({ path, people }: { path: string; people: Person[] }) {
  const sender = useSender();
  const give = (typed: Typed) =>
    sender.send("action:private.add.v1", { path, holders: [`key:${typed("holder")}`] });
  return (
    <li>
      <Form
        class=""
        label={plain(path)}
        submits="Give the folder"
        done="The folder has a new holder."
        sender={sender}
        save={give}
      >
        <label class="field">
          <span>Give {plain(path)} to</span>
          <select required name="holder">
            <option value="">(not chosen)</option>
            {people.map((person) => (
              <option key={person.key} value={person.key}>
                {plain(person.name)}
              </option>
            ))}
          </select>
          <small>That person can then read and change all its files, also the deleted ones.</small>
        </label>
      </Form>
    </li>
  );
}
