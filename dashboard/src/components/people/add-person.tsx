import { useState } from "preact/hooks";
import { ADD } from "../../people.ts";
import { useSender } from "../../send.ts";
import { TITLE_CHARS_MAX, titleOf } from "../../titles/titles.ts";
import { isolated } from "../../words.ts";
import { Form } from "../form.tsx";
import { Lifetime } from "./lifetime.tsx";
import { NewLink, Unreachable } from "./link.tsx";

const ROLES: Record<string, [words: string, hint: string]> = {
  household: ["Lives here", "Can see the house and change all files except private ones."],
  reader: ["Can view everything", "Can see the house and the shared files, but not change them."],
  owner: ["Looks after the house", "Can do everything, including adding people and removing you."],
};

export function AddPerson({ close }: { close: () => void }) {
  const [typed, setTyped] = useState("");
  const [role, setRole] = useState("household");
  const [seconds, setSeconds] = useState(0);
  const sender = useSender<typeof ADD>();
  const { sending, send } = sender;
  const title = titleOf(typed);
  if (sending.state === "done") {
    const { token } = sending.answer;
    return (
      <NewLink
        title={`The link for ${isolated(title)}`}
        token={token}
        allows="sign in"
        close={close}
      />
    );
  }
  const add = () => send(ADD, { name: title, role, ttl_seconds: seconds || null });
  return (
    <Form
      label="New person"
      submits="Create the link"
      done={null}
      sender={sender}
      save={add}
      close={close}
      isOff={title === ""}
    >
      <Unreachable />
      <label class="field">
        <span>Name</span>
        <input
          required
          dir="auto"
          maxLength={TITLE_CHARS_MAX}
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </label>
      <label class="field">
        <span>Role</span>
        <select value={role} onChange={(event) => setRole(event.currentTarget.value)}>
          {Object.entries(ROLES).map(([id, [words]]) => (
            <option key={id} value={id}>
              {words}
            </option>
          ))}
        </select>
        <small>{ROLES[role]?.[1]}</small>
      </label>
      <Lifetime seconds={seconds} set={setSeconds} mayLast />
    </Form>
  );
}
