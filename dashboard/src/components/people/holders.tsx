import { type Holder, rightsOf } from "../../people.ts";
import { plain } from "../../words.ts";
import { Time } from "../time.tsx";
import { TakeBack } from "./take-back.tsx";

/** A token may end beyond the dates of JavaScript. */
const LAST_DATE_MS = 8.64e15;

export function Holders({ holders }: { holders: Holder[] }) {
  return (
    <ul class="list padded">
      {holders.map((holder) => (
        <TakeBack key={holder.key} operation="action:token.revoke.v1" input={{ name: holder.name }}>
          <b>{plain(holder.name)}</b>
          <small>
            {plain(rightsOf(holder))} · <End us={holder.ends_us} isOver={holder.has_ended} />
          </small>
        </TakeBack>
      ))}
    </ul>
  );
}

export function End({ us, isOver }: { us: number | null; isOver: boolean }) {
  if (!us) return <>no end</>;
  return (
    <>
      {isOver ? "ended" : "until"} <Time ms={Math.min(Number(us) / 1_000, LAST_DATE_MS)} />
    </>
  );
}
