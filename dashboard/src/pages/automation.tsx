import { useState } from "preact/hooks";
import { usePolled } from "../answer.ts";
import { call, isKind } from "../api.ts";
import { draftOf } from "../automations/draft.ts";
import { type Devices, sayerOf, seriesIn, useDevices } from "../automations/offers.ts";
import type { Automation } from "../automations/types.ts";
import { Allowed } from "../components/allowed.tsx";
import { announce } from "../components/announcement.tsx";
import { DeviceLine } from "../components/automations/device-line.tsx";
import { AutomationForm } from "../components/automations/form.tsx";
import { AutomationState, History } from "../components/automations/parts.tsx";
import { TakeOver } from "../components/automations/take-over.tsx";
import { Confirmation } from "../components/confirmation.tsx";
import { Failure } from "../components/failure.tsx";
import { Problem } from "../components/problem.tsx";
import { Rename } from "../components/rename.tsx";
import { Title } from "../components/title.tsx";
import { go, to } from "../route.ts";
import { useSender } from "../send.ts";
import { useSettled } from "../settled.ts";
import { capital, plain } from "../words.ts";

/** The reason for a state may change with the clock alone. */
const POLLING = { everyMs: 1_000, ages: true };

export function AutomationPage({ name }: { name: string }) {
  const ask = () => call("query:automation.show.v1", { name });
  const { value, error } = usePolled(`the automation ${name}`, ask, POLLING);
  // Not in the part that goes with the automation: that may be gone before the answer comes.
  const { sending, send, isBusy } = useSender();
  const devices = useDevices();
  const title = devices.titles.automation(name);
  const isGone = isKind(error, "not-found");
  const automation = isGone ? null : value;
  const remove = async () => {
    if (!(await send("action:automation.remove.v1", { name }))) return;
    announce("The automation is removed.");
    go(to.automations);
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
            isBusy={isBusy}
            pause={(paused) => void send("action:automation.pause.v1", { name, paused })}
            remove={remove}
          />
        </Allowed>
      )}
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      {automation && (
        <History events={automation.history} say={sayerOf(automation.rule, devices)} />
      )}
    </div>
  );
}

function Facts({ automation, devices }: { automation: Automation; devices: Devices }) {
  const { rule, sentence, by, author, denied, state, why, owes, failure, deaf } = automation;
  const { titles } = devices;
  const sensors = seriesIn(rule);
  const say = sayerOf(rule, devices);
  return (
    <>
      <p class="lead">{say(sentence)}</p>
      {denied && (
        <div class="notice">
          <b>It can no longer switch.</b>
          <span>
            Its author has lost the right to run it, so it holds its devices in their safe state. A
            device without one is left to its other rules. If you take it over, it acts as you.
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
        {state === "paused" && automation.devices && (
          <p class="soft">
            It does not guard its devices now. They follow other rules, or else their safe states.
          </p>
        )}
        {deaf && <p class="attention">{say(deaf)}</p>}
        {failure && <p class="attention">{say(failure)}</p>}
      </div>
      <dl class="facts">
        {sensors.length > 0 && (
          <>
            <dt>{sensors.length === 1 ? "Sensor" : "Sensors"}</dt>
            <dd>
              {sensors.map((series) => (
                <p key={series}>
                  <a href={to.series(series)}>{titles.series(series)}</a>
                </p>
              ))}
            </dd>
          </>
        )}
        {automation.devices && (
          <>
            <dt>Switches</dt>
            <dd>
              {automation.devices.map((device) => (
                <DeviceLine key={device.name} device={device} vocabulary={devices} />
              ))}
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

function Actions({ automation: { rule, state, revision }, isBusy, pause, remove }: ActionsProps) {
  const [open, setOpen] = useState<"Change" | "Remove" | null>(null);
  const isRunning = state === "on" || state === "off";
  const isSettled = useSettled(isRunning);
  return (
    <>
      <div class="buttons">
        <button type="button" disabled={isBusy || !isSettled} onClick={() => pause(isRunning)}>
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
      {open === "Change" && (
        <AutomationForm first={draftOf(rule)} revision={revision} close={() => setOpen(null)} />
      )}
      {open === "Remove" && (
        <div class="card">
          <Confirmation
            confirms="Remove it"
            isOff={isBusy}
            confirm={remove}
            keep={() => setOpen(null)}
          >
            <p role="alert">
              Remove this automation and its history? Its devices go to their safe states at once,
              unless other rules switch them.
            </p>
          </Confirmation>
        </div>
      )}
    </>
  );
}
