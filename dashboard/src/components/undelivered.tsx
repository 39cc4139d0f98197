import { useAnswer } from "../answer.ts";
import { to } from "../route.ts";
import { useSender } from "../send.ts";
import { plain } from "../words.ts";
import { Allowed } from "./allowed.tsx";
import { Failure } from "./failure.tsx";
import { ShowJson } from "./json.tsx";
import { Time } from "./time.tsx";

/** Messages that no actor took, why, and a button that sends each again. */
export function UndeliveredMessages() {
  const { value } = useAnswer("query:actor.letters.v1");
  const { sending, isBusy, send } = useSender();
  if (!value || value.letters.length === 0) return null;
  const retry = (actor: string, letter: number) => {
    void send("action:actor.retry.v1", { actor, letter });
  };
  return (
    <>
      <h2>Messages that were not delivered</h2>
      <Failure sending={sending} />
      <ul class="letters">
        {value.letters.map(({ letter, actor, message, failure, timestamp_us: us }) => (
          <li key={letter} class="card">
            <p>
              To <a href={to.actor(actor)}>{plain(actor)}</a>, <Time ms={us / 1_000} />:{" "}
              {plain(failure.message)}
            </p>
            <ShowJson value={message} label={`Message ${letter}`} />
            <Allowed to="actor/retry">
              <button type="button" disabled={isBusy} onClick={() => retry(actor, letter)}>
                Send again
              </button>
            </Allowed>
          </li>
        ))}
      </ul>
    </>
  );
}
