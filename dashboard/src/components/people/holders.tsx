import { type Holder, rightsOf } from "../../people.ts";
import { plain } from "../../words.ts";
import { Time } from "../time.tsx";
import { Revocable } from "./revocable.tsx";

/** A token may end beyond the dates of JavaScript. */
const LAST_DATE_MS = 8.64e15;

export function Holders({ holders }: { holders: Holder[] }) {
  return (
    <ul class="list padded">
      {holders.map((holder) => (
        <Revocable
          key={holder.key}
          revoke={(send) => send("action:token.revoke.v1", { name: holder.name })}
        >
          <b>{plain(holder.name)}</b>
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
