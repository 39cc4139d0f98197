import type { Answer, Emitted, Outcome } from "../types.ts";
import { number, plain } from "../words.ts";
import { ShowBytes, ShowJson } from "./json.tsx";

/** The output of a program, and the fuel it used. */
export function ShowAnswer({ answer }: { answer: Answer | Outcome }) {
  const { output, output_base64: base64, fuel } = answer;
  const events = "events" in answer ? answer.events : [];
  return (
    <>
      {output !== undefined && <ShowJson value={output} label="Answer" />}
      {base64 != null && <ShowBytes base64={base64} label="Answer" />}
      {output === undefined && base64 == null && <p>Done. The program returned nothing.</p>}
      <Events events={events} />
      <p class="soft">It used {number(fuel)} units of fuel.</p>
    </>
  );
}

export function ShowOutcome({ outcome }: { outcome: Outcome }) {
  if (outcome.ok) return <ShowAnswer answer={outcome} />;
  return (
    <>
      <p class="problem">
        <b>Failed.</b> {plain(outcome.message ?? outcome.kind ?? "")}
      </p>
      <p class="soft">It used {number(outcome.fuel)} units of fuel.</p>
    </>
  );
}

function Events({ events }: { events: Emitted[] }) {
  if (events.length === 0) return null;
  return (
    <>
      <h4>Events</h4>
      <ul class="plain">
        {events.map((event, at) => (
          <li key={at}>
            {plain(event.program)}: {plain(event.topic)}
            {event.data !== undefined && <ShowJson value={event.data} label="Data" />}
            {event.data_text != null && <ShowJson value={event.data_text} label="Data" />}
            {event.data_base64 != null && <ShowBytes base64={event.data_base64} label="Data" />}
          </li>
        ))}
      </ul>
    </>
  );
}
