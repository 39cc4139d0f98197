import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import type { Automation } from "../../automations/types.ts";
import { type Holder, type Person, rightsOf, usePeople } from "../../people.ts";
import type { Send } from "../../send.ts";
import { useTitles } from "../../titles/store.ts";
import { plain } from "../../words.ts";
import { Rename } from "../rename.tsx";
import { Time } from "../time.tsx";
import { Authored } from "./authored.tsx";
import { SignInCode } from "./code.tsx";
import { Estate } from "./estate.tsx";
import { Revocable } from "./revocable.tsx";
import { SignedIn } from "./signed-in.tsx";

/** A token may end beyond the dates of JavaScript. */
const LAST_DATE_MS = 8.64e15;

interface Props {
  holders: Holder[];
  /** All automations of the house. */
  automations: Automation[];
}

export function Holders({ holders, automations }: Props) {
  const people = usePeople();
  // Without it, a person would be revoked like a mere token, with no word of what they leave behind.
  if (people === null) return null;
  return (
    <ul class="list padded">
      {holders.map((holder) => (
        <HolderItem
          key={holder.key}
          holder={holder}
          person={people.find(({ key }) => key === holder.key)}
          automations={automations}
        />
      ))}
    </ul>
  );
}

interface ItemProps {
  holder: Holder;
  /** Undefined if the token has expired, or holds only on one machine. */
  person: Person | undefined;
  automations: Automation[];
}

function HolderItem({ holder, person, automations }: ItemProps) {
  const access = useAccess();
  const title = useTitles().person(holder.key, holder.name);
  const [shown, setShown] = useState<"code" | "devices" | null>(null);
  const [takesOver, setTakesOver] = useState(false);
  const managed = access.may("grant") ? person : undefined;
  const revoke = (send: Send) =>
    managed
      ? send("action:person.remove.v1", { person: holder.key, take_over: takesOver })
      : send("action:token.revoke.v1", { name: holder.name });
  return (
    <Revocable
      revoke={revoke}
      isAllowed={access.maySomewhere("revoke") && !person?.is_you}
      warning={
        <>
          {managed && <Estate person={holder.key} takesOver={takesOver} choose={setTakesOver} />}
          {automations.length > 0 && <Authored author={holder.key} automations={automations} />}
        </>
      }
      buttons={
        <>
          {managed && (
            <>
              <button type="button" disabled={shown === "code"} onClick={() => setShown("code")}>
                Show a code
              </button>
              <button
                type="button"
                aria-expanded={shown === "devices"}
                onClick={() => setShown(shown === "devices" ? null : "devices")}
              >
                Devices
              </button>
            </>
          )}
          {access.may("role_add") && <Rename kind="person" id={holder.key} />}
        </>
      }
      below={
        <>
          {shown === "code" && managed && (
            <SignInCode person={managed} close={() => setShown(null)} />
          )}
          {shown === "devices" && managed && <SignedIn person={managed} />}
        </>
      }
    >
      <b>{title}</b>
      <small>
        {person?.is_you && "You · "}
        {plain(rightsOf(holder))} · <End us={holder.ends_us} isOver={holder.has_ended} />
      </small>
    </Revocable>
  );
}

export function End({ us, isOver }: { us: number | null; isOver: boolean }) {
  if (!us) return <>never expires</>;
  return (
    <>
      {isOver ? "expired" : "until"} <Time ms={Math.min(Number(us) / 1_000, LAST_DATE_MS)} />
    </>
  );
}
