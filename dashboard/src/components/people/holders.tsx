import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import type { Automation } from "../../automations/types.ts";
import { type Holder, rightsOf } from "../../people.ts";
import { useTitles } from "../../titles/store.ts";
import { plain } from "../../words.ts";
import { Rename } from "../rename.tsx";
import { Time } from "../time.tsx";
import { Authored } from "./authored.tsx";
import { SignInCode } from "./code.tsx";
import { Revocable } from "./revocable.tsx";

/** A token may end beyond the dates of JavaScript. */
const LAST_DATE_MS = 8.64e15;

interface Props {
  holders: Holder[];
  /** All automations of the house. */
  automations: Automation[];
}

export function Holders({ holders, automations }: Props) {
  const titles = useTitles();
  const access = useAccess();
  const [codeFor, setCodeFor] = useState<string | null>(null);
  return (
    <ul class="list padded">
      {holders.map((holder) => (
        <Revocable
          key={holder.key}
          revoke={(send) => send("action:token.revoke.v1", { name: holder.name })}
          warning={
            automations.length > 0 && <Authored author={holder.key} automations={automations} />
          }
          buttons={
            <>
              {access.may("grant") && holder.is_everywhere && !holder.has_ended && (
                <button
                  type="button"
                  aria-expanded={codeFor === holder.key}
                  onClick={() => setCodeFor(holder.key)}
                >
                  Show a code
                </button>
              )}
              {access.may("role_add") && <Rename kind="person" id={holder.key} />}
            </>
          }
          below={
            codeFor === holder.key && (
              <SignInCode
                person={{ key: holder.key, title: titles.person(holder.key, holder.name) }}
                close={() => setCodeFor(null)}
              />
            )
          }
        >
          <b>{titles.person(holder.key, holder.name)}</b>
          <small>
            {plain(rightsOf(holder))} · <End us={holder.ends_us} isOver={holder.has_ended} />
          </small>
        </Revocable>
      ))}
    </ul>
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
