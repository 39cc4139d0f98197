import { useState } from "preact/hooks";
import { usePolled } from "../answer.ts";
import { call, isKind } from "../api.ts";
import { draftOf } from "../automations/draft.ts";
import { seriesWords } from "../automations/offers.ts";
import type { Automation } from "../automations/types.ts";
import { AutomationForm } from "../components/automations/form.tsx";
import { AutomationState, Events } from "../components/automations/parts.tsx";
import { Failure } from "../components/failure.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { go, to } from "../route.ts";
import { useSender } from "../send.ts";
import { capital, plain } from "../words.ts";

/** The reason for a state may change with the clock alone. */
const POLLING = { everyMs: 1_000, ages: true };

export function AutomationPage({ name }: { name: string }) {
  const ask = () => call("query:automation.show.v1", { name });
  const { value, error } = usePolled(`the automation ${name}`, ask, POLLING);
  // Not in the part that goes with the automation: that may be gone before the answer comes.
  const { sending, send } = useSender();
  const isGone = isKind(error, "not-found");
  const automation = isGone ? null : value;
  const remove = async () => {
    if (await send("action:automation.remove.v1", { name })) go(to.automations);
  };
  return (
    <div class="automations">
      <p class="path">
        <a href={to.automations}>Automations</a>
      </p>
      <Title tab={plain(name)}>{plain(name)}</Title>
      {isGone ? <p class="lead">No automation has this name.</p> : <Problem error={error} />}
      {automation && <Facts automation={automation} />}
      {automation && (
        <Actions
          automation={automation}
          isBusy={sending.state === "waiting"}
          pause={(paused) => void send("action:automation.pause.v1", { name, paused })}
          remove={remove}
        />
      )}
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      {automation && (
        <section aria-label="History">
          <h2>History</h2>
          {automation.history.length === 0 && <p class="soft">Nothing has happened yet.</p>}
          <Events events={automation.history} />
        </section>
      )}
    </div>
  );
}

function Facts({ automation }: { automation: Automation }) {
  const { rule, sentence, by, state, why, owes, failure } = automation;
  return (
    <>
      <p class="lead">{capital(plain(sentence))}</p>
      <div class="card present">
        <AutomationState state={state} />
        <p>{capital(plain(why))}</p>
        {owes && (
          <p class="attention">
            Its action is still pending, so the device may be in a different state.
          </p>
        )}
        {failure && <p class="attention">{capital(plain(failure))}</p>}
      </div>
      <dl class="facts">
        {"series" in rule.when && (
          <>
            <dt>Sensor</dt>
            <dd>
              <a href={to.series(rule.when.series)}>{seriesWords(rule.when.series)}</a>
            </dd>
          </>
        )}
        <dt>Acts as</dt>
        <dd>{plain(by)}</dd>
      </dl>
    </>
  );
}

interface ActionsProps {
  automation: Automation;
  isBusy: boolean;
  pause: (paused: boolean) => void;
  remove: () => void;
}

function Actions({ automation: { rule, state }, isBusy, pause, remove }: ActionsProps) {
  const [open, setOpen] = useState<"Change" | "Remove" | null>(null);
  const isRunning = state === "on" || state === "off";
  return (
    <>
      <div class="buttons">
        <button type="button" disabled={isBusy} onClick={() => pause(isRunning)}>
          {isRunning ? "Pause" : "Resume"}
        </button>
        {(["Change", "Remove"] as const).map((each) => (
          <button
            key={each}
            type="button"
            aria-expanded={open === each}
            onClick={() => setOpen(open === each ? null : each)}
          >
            {each}…
          </button>
        ))}
      </div>
      {open === "Change" && <AutomationForm first={draftOf(rule)} done={() => setOpen(null)} />}
      {open === "Remove" && (
        <div class="card">
          <p role="alert">Remove this automation and its history? Its device stays as it is now.</p>
          <button type="button" class="problem" disabled={isBusy} onClick={remove}>
            Remove it
          </button>
        </div>
      )}
    </>
  );
}
