import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { ADD, usePeople } from "../../people.ts";
import { useSender } from "../../send.ts";
import { keepForBrowser, signIn } from "../../session.ts";
import { TITLE_CHARS_MAX, titleOf } from "../../titles/titles.ts";
import { Form } from "../form.tsx";
import { Unreachable } from "./link.tsx";

/** Asks whoever is signed in as the machine for a name, until the house has a person who owns it. */
export function Introduction() {
  const access = useAccess();
  const people = usePeople();
  const lacksOwner = people?.every((person) => !person.is_owner);
  return access.managesNode && access.mayAdmit && lacksOwner ? <OwnerForm /> : null;
}

function OwnerForm() {
  const [typed, setTyped] = useState("");
  // The new owner removes this form, perhaps before the answer is here.
  const sender = useSender<typeof ADD>(({ token }) => {
    signIn(token);
    keepForBrowser();
  });
  const name = titleOf(typed);
  return (
    <Form
      class="card introduction"
      label="Introduce yourself"
      submits="Make me the owner"
      done={null}
      sender={sender}
      save={() => sender.send(ADD, { name, role: "owner" })}
      isOff={name === ""}
    >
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
    </Form>
  );
}
