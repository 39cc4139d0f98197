import { Bell } from "lucide-preact";
import { type Alarm, alarmWords, newDraft, useAlarms } from "../alarms.ts";
import { AlarmForm } from "../components/alarms/form.tsx";
import { AlarmRule, AlarmState, Deliveries } from "../components/alarms/parts.tsx";
import { Allowed } from "../components/allowed.tsx";
import { Empty } from "../components/empty.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { go, to } from "../route.ts";

const ORDER: Alarm["state"][] = ["on", "waiting", "quiet", "removed"];

export function AlarmsPage() {
  const { value, error } = useAlarms();
  const isEmpty = value?.alarms.length === 0;
  const alarms = ORDER.flatMap((state) => value?.alarms.filter((it) => it.state === state) ?? []);
  return (
    <div class="alarms">
      <Title tab="Alarms">Alarms</Title>
      <p class="lead">
        An alarm notifies you when a sensor goes out of range or stops reporting, or when the house
        has a problem. It notifies you again when things are back to normal.
      </p>
      <Problem error={error} />
      {isEmpty && <NoAlarms />}
      {!isEmpty && (value ?? error) && (
        <Allowed to="alarm">
          <p class="more">
            <a class="button" href={to.newAlarm()}>
              Set an alarm
            </a>
          </p>
        </Allowed>
      )}
      <ul class="list padded">
        {alarms.map((alarm) => (
          <li key={alarm.name}>
            <div class="apart wraps">
              <a href={to.alarm(alarm.name)}>{alarmWords(alarm.name)}</a>
              <AlarmState alarm={alarm} />
            </div>
            <small>
              When <AlarmRule alarm={alarm} />.
            </small>
            <Deliveries deliveries={alarm.failing} />
          </li>
        ))}
      </ul>
    </div>
  );
}

function NoAlarms() {
  return (
    <Empty icon={Bell} title="No alarms yet">
      <p>For example: when the freezer is warmer than −12 °C for 10 minutes.</p>
      <Allowed to="alarm" otherwise="An owner can set one.">
        <a class="button first" href={to.newAlarm()}>
          Set an alarm
        </a>
      </Allowed>
    </Empty>
  );
}

export function NewAlarmPage({ series }: { series: string }) {
  const { value } = useAlarms();
  const live = value?.alarms.filter(({ state }) => state !== "removed") ?? [];
  return (
    <div class="alarms">
      <p class="path">
        <a href={to.alarms}>Alarms</a>
      </p>
      <Title tab="New alarm">New alarm</Title>
      <Allowed to="alarm" otherwise="You may not set alarms.">
        <AlarmForm
          first={newDraft(series)}
          taken={live.map(({ name }) => name)}
          done={(name) => go(to.alarm(name))}
        />
      </Allowed>
    </div>
  );
}
