import { useState } from "preact/hooks";
import type { Say } from "../../automations/offers.ts";
import type { Automation, AutomationEvent } from "../../automations/types.ts";
import { capital, count, moment } from "../../words.ts";

const EVENTS_AT_FIRST = 10;
const MINUTE_MS = 60_000;

const DOTS: Record<string, string> = {
  on: "dot",
  off: "dot catching-up",
  paused: "",
  stopped: "dot away attention",
};

export function AutomationState({ state }: Pick<Automation, "state">) {
  return <span class={DOTS[state]}>{capital(state)}</span>;
}

const KINDS: Record<string, string> = {
  on: "On",
  off: "Off",
  held: "Held back",
  failed: "Failed",
  note: "",
};

export function History({ events, say }: { events: AutomationEvent[]; say: Say }) {
  return (
    <section aria-label="History">
      <h2>History</h2>
      {events.length === 0 && <p class="soft">Nothing has happened yet.</p>}
      <Events events={events} say={say} />
    </section>
  );
}

/** The newest first. */
export function Events({ events, say }: { events: AutomationEvent[]; say: Say }) {
  const [isWhole, setWhole] = useState(false);
  const shown = (isWhole ? events : events.slice(-EVENTS_AT_FIRST)).toReversed();
  return (
    <>
      <ul class="list padded">
        {shown.map(({ time_ms: ms, kind, text }, at) => (
          <li key={at}>
            <small>
              <time dateTime={new Date(ms).toISOString()}>{moment(ms, MINUTE_MS)}</time>{" "}
              <b class={kind === "failed" ? "attention" : ""}>{KINDS[kind]}</b>
            </small>
            {say(text)}
          </li>
        ))}
      </ul>
      {shown.length < events.length && (
        <button type="button" class="quiet" onClick={() => setWhole(true)}>
          Show {count(events.length - shown.length, "older line")}
        </button>
      )}
    </>
  );
}
