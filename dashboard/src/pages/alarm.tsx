import { useState } from "preact/hooks";
import { type Alarm, alarmWords, draftOf, useAlarms } from "../alarms.ts";
import { useAnswer } from "../answer.ts";
import { AlarmForm } from "../components/alarms/form.tsx";
import { AlarmRule, AlarmState, Deliveries } from "../components/alarms/parts.tsx";
import { Allowed } from "../components/allowed.tsx";
import { announce } from "../components/announcement.tsx";
import { Confirmation } from "../components/confirmation.tsx";
import { Failure } from "../components/failure.tsx";
import { Problem } from "../components/problem.tsx";
import { Time } from "../components/time.tsx";
import { Title } from "../components/title.tsx";
import { go, to } from "../route.ts";
import { useSender } from "../send.ts";
import { reword } from "../titles/reword.ts";
import { useTitles } from "../titles/store.ts";
import { count, plain } from "../words.ts";

export function AlarmPage({ name }: { name: string }) {
  const { value, error } = useAlarms();
  const alarm = value?.alarms.find((each) => each.name === name);
  // Not in the part that goes with the alarm: the list may lose the alarm before the answer comes.
  const removal = useSender(() => announce("The alarm is removed."));
  const remove = async () => {
    if (await removal.send("action:alarm.remove.v1", { name })) go(to.alarms);
  };
  return (
    <div class="alarms">
      <p class="path">
        <a href={to.alarms}>Alarms</a>
      </p>
      <Title tab={alarmWords(name)}>{alarmWords(name)}</Title>
      <Problem error={error} />
      {value && !alarm && <p class="lead">There is no alarm with this name that you can see.</p>}
      {alarm && <Facts alarm={alarm} />}
      {alarm && (
        <Allowed to="alarm" at={name}>
          <Actions alarm={alarm} remove={remove} isRemoving={removal.isBusy} />
        </Allowed>
      )}
      <div aria-live="polite">
        <Failure sending={removal.sending} />
      </div>
      {alarm && <History alarm={alarm} />}
    </div>
  );
}

function Facts({ alarm }: { alarm: Alarm }) {
  const webhooks = alarm.webhooks.map((name) => `the webhook ${name}`);
  const receivers = ["the home page", ...webhooks, ...(alarm.mqtt ? ["MQTT"] : [])];
  return (
    <>
      <p class="lead">
        <AlarmState alarm={alarm} />
      </p>
      <dl class="facts">
        <dt>Goes off when</dt>
        <dd>
          <a href={alarm.needs ? to.house : to.series(alarm.series)}>
            <AlarmRule alarm={alarm} />
          </a>
        </dd>
        <dt>Notifies through</dt>
        <dd>{plain(receivers.join(", "))}</dd>
        <dt>Set by</dt>
        <dd>{plain(alarm.set_by)}</dd>
      </dl>
    </>
  );
}

function Actions(props: { alarm: Alarm; remove: () => void; isRemoving: boolean }) {
  const { alarm } = props;
  const [open, setOpen] = useState<"Change" | "Remove" | null>(null);
  const { sending, send, isBusy } = useSender<"action:alarm.try.v1">();
  return (
    <>
      <div class="buttons">
        {(alarm.mqtt || alarm.webhooks.length > 0) && (
          <button
            type="button"
            disabled={isBusy}
            onClick={() => send("action:alarm.try.v1", { name: alarm.name })}
          >
            Send a test
          </button>
        )}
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
      <div class="trial" aria-live="polite">
        {sending.state === "done" && <Deliveries deliveries={sending.answer.deliveries} />}
        <Failure sending={sending} />
      </div>
      {open === "Change" && <AlarmForm first={draftOf(alarm)} close={() => setOpen(null)} />}
      {open === "Remove" && (
        <div class="card">
          <Confirmation
            confirms="Remove it"
            isOff={props.isRemoving}
            confirm={props.remove}
            keep={() => setOpen(null)}
          >
            <p role="alert">
              {alarm.state === "removed"
                ? "Discard the notifications that have not been sent yet?"
                : "Remove this alarm and its history?"}
            </p>
          </Confirmation>
        </div>
      )}
    </>
  );
}

function History({ alarm: { name, series } }: { alarm: Alarm }) {
  const titles = useTitles();
  const { value, error } = useAnswer("query:alarm.show.v1", { name });
  return (
    <section aria-label="History">
      <h2>History</h2>
      <Problem error={error} />
      {value?.history.length === 0 && <p class="soft">This alarm has never gone off.</p>}
      <ul class="list padded">
        {value?.history.map(({ id, time_us, text, deliveries }) => (
          <li key={`${id} ${time_us}`}>
            <small>
              <Time ms={time_us / 1_000} />
            </small>
            {reword(text, [series], { titles, switches: [] })}
            <Deliveries deliveries={deliveries} />
          </li>
        ))}
      </ul>
      {value && value.lost > 0 && (
        <p class="attention">Never sent: {count(value.lost, "older notification")}.</p>
      )}
    </section>
  );
}
