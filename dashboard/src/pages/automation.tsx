import { useState } from "preact/hooks";
import { usePolled } from "../answer.ts";
import { call, isKind } from "../api.ts";
import { draftOf } from "../automations/draft.ts";
import { type Devices, sayerOf, useDevices } from "../automations/offers.ts";
import type { Automation } from "../automations/types.ts";
import { Allowed } from "../components/allowed.tsx";
import { AutomationForm } from "../components/automations/form.tsx";
import { AutomationState, Events } from "../components/automations/parts.tsx";
import { TakeOver } from "../components/automations/take-over.tsx";
import { Failure } from "../components/failure.tsx";
import { Problem } from "../components/problem.tsx";
import { Rename } from "../components/rename.tsx";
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
  const devices = useDevices();
  const title = devices.titles.automation(name);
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
      <Title tab={title}>{title}</Title>
      {isGone ? <p class="lead">No automation has this name.</p> : <Problem error={error} />}
      {automation && <Facts automation={automation} devices={devices} />}
      {automation && (
        <Allowed to="automation" at={name}>
          <Actions
            automation={automation}
            isBusy={sending.state === "waiting"}
            pause={(paused) => void send("action:automation.pause.v1", { name, paused })}
            remove={remove}
          />
        </Allowed>
      )}
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      {automation && (
        <section aria-label="History">
          <h2>History</h2>
          {automation.history.length === 0 && <p class="soft">Nothing has happened yet.</p>}
          <Events events={automation.history} say={sayerOf(automation.rule, devices)} />
        </section>
      )}
    </div>
  );
}

function Facts({ automation, devices }: { automation: Automation; devices: Devices }) {
  const { rule, sentence, by, author, denied, state, why, owes, failure } = automation;
  const { titles } = devices;
  const say = sayerOf(rule, devices);
  return (
    <>
      <p class="lead">{say(sentence)}</p>
      {denied && (
        <div class="notice">
          <b>It can no longer switch.</b>
          <span>
            Its author has lost the right to run it, so its device stays as it is. If you take it
            over, it acts as you.
          </span>
          <small>{capital(plain(denied))}</small>
          <div class="buttons">
            <TakeOver rule={rule} />
          </div>
        </div>
      )}
      <div class="card present">
        <AutomationState state={state} />
        <p>{say(why)}</p>
        {owes && (
          <p class="attention">
            Its action is still pending, so the device may be in a different state.
          </p>
        )}
        {failure && <p class="attention">{say(failure)}</p>}
      </div>
      <dl class="facts">
        {"series" in rule.when && (
          <>
            <dt>Sensor</dt>
            <dd>
              <a href={to.series(rule.when.series)}>{titles.series(rule.when.series)}</a>
            </dd>
          </>
        )}
        <dt>Acts as</dt>
        <dd>{titles.person(author, by)}</dd>
        <dt>ID</dt>
        <dd>{plain(rule.name)}</dd>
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
        <Rename kind="automation" id={rule.name} />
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
