import { useState } from "preact/hooks";
import { ADD } from "../../people.ts";
import { useSender } from "../../send.ts";
import { TITLE_CHARS_MAX, titleOf } from "../../titles/titles.ts";
import { isolated } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { Lifetime } from "./lifetime.tsx";
import { NewLink, Unreachable } from "./link.tsx";

const ROLES: Record<string, [words: string, hint: string]> = {
  household: ["Lives here", "Can see the house and change all files except private ones."],
  reader: [
    "Can view everything",
    "Cannot change anything. The log shows private names and values too.",
  ],
  owner: ["Looks after the house", "Can do everything, including adding people and removing you."],
};

export function AddPerson({ close }: { close: () => void }) {
  const [typed, setTyped] = useState("");
  const [role, setRole] = useState("household");
  const [seconds, setSeconds] = useState(0);
  const { sending, send } = useSender<typeof ADD>();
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
  const isWaiting = sending.state === "waiting";
  const add = (event: SubmitEvent) => {
    event.preventDefault();
    void send(ADD, { name: title, role, ttl_seconds: seconds || null });
  };
  return (
    <form class="card" onSubmit={add}>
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
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      <div class="buttons">
        <button type="submit" disabled={isWaiting || title === ""}>
          Create the link
        </button>
        <button type="button" disabled={isWaiting} onClick={close}>
          Cancel
        </button>
      </div>
    </form>
  );
}
