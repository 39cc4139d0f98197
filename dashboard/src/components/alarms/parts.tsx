import { type Alarm, type AlarmList, type Delivery, lacksProgram } from "../../alarms.ts";
import { reword } from "../../titles/reword.ts";
import { useTitles } from "../../titles/store.ts";
import { capital, plain } from "../../words.ts";
import { Command } from "../command.tsx";
import { Install } from "../install.tsx";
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

/** The page installs a missing program. It replaces none, so it names the command for that. */
export function Blocker({ list }: { list: AlarmList | null }) {
  if (!list?.hindrance) return null;
  if (lacksProgram(list)) {
    return (
      <div class="card">
        <p>
          <b>Alarms on sensors require the alarm program.</b> It is installed with your first such
          alarm, or you can install it now.
        </p>
        <Install names={["alarm"]} label="Install the program" />
      </div>
    );
  }
  return (
    <div class="card asking">
      <p>
        <b>Run this command before you set alarms on sensors.</b>{" "}
        {capital(plain(list.hindrance.reason))}.
      </p>
      <Command>{plain(list.hindrance.command)}</Command>
    </div>
  );
}
