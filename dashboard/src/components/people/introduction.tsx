import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { ADD, usePeople } from "../../people.ts";
import { useSender } from "../../send.ts";
import { keepForBrowser, signIn } from "../../session.ts";
import { TITLE_CHARS_MAX, titleOf } from "../../titles/titles.ts";
import { Failure } from "../failure.tsx";
import { Unreachable } from "./link.tsx";

/** Asks whoever is signed in as the machine for a name, until the house has a person who owns it. */
export function Introduction() {
  const access = useAccess();
  const people = usePeople();
  const lacksOwner = people?.every((person) => !person.is_owner);
  return access.managesNode && access.mayAdmit && lacksOwner ? <Form /> : null;
}

function Form() {
  const [typed, setTyped] = useState("");
  // The new owner removes this form, perhaps before the answer is here.
  const { sending, send } = useSender<typeof ADD>(({ token }) => {
    signIn(token);
    keepForBrowser();
  });
  const name = titleOf(typed);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void send(ADD, { name, role: "owner" });
  };
  return (
    <form class="card introduction" onSubmit={submit}>
      <label class="field">
        <span>What are you called?</span>
        <input
          required
          dir="auto"
          maxLength={TITLE_CHARS_MAX}
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
        <small>
          You are signed in as the machine. As a person, you get a private folder, and can look
          after the house from your phone.
        </small>
      </label>
      {/* Only the machine may change where it listens, so this is the moment to offer that. */}
      {name !== "" && <Unreachable />}
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      <div class="buttons">
        <button type="submit" disabled={sending.state === "waiting" || name === ""}>
          Make me the owner
        </button>
      </div>
    </form>
  );
}
