import type { Alarm, Delivery } from "../../alarms.ts";
import { reword } from "../../titles/reword.ts";
import { useTitles } from "../../titles/store.ts";
import { plain } from "../../words.ts";
import { Time } from "../time.tsx";

const STATES = { quiet: "Quiet", waiting: "Waiting", on: "On", removed: "Removed" };
const DELIVERY_STATES = { owed: "not sent yet", sent: "sent", failed: "failed" };

export function AlarmState({ alarm }: { alarm: Alarm }) {
  const { state, trouble, since_us } = alarm;
  return (
    <span class={state === "on" ? "attention" : "soft"}>
      {STATES[state]}
      {trouble !== null && since_us !== null && (
        <>
          : {plain(trouble)} since <Time ms={since_us / 1_000} />
        </>
      )}
    </span>
  );
}

export function AlarmRule({ alarm: { rule, series } }: { alarm: Alarm }) {
  return <>{reword(rule, [series], { titles: useTitles(), switches: [] })}</>;
}

export function Deliveries({ deliveries }: { deliveries: Delivery[] }) {
  return (
    <>
      {deliveries.map(({ to, state, reason }) => (
        <small key={to} class={reason === null ? "" : "attention"}>
          {plain(to)}: {DELIVERY_STATES[state]}
          {reason !== null && `: ${plain(reason)}`}
        </small>
      ))}
    </>
  );
}
