// Answers "why is the heater off?".

import { useAccess } from "../access.ts";
import { useAnswer, usePolled } from "../answer.ts";
import { call, isKind } from "../api.ts";
import type { Say } from "../automations/offers.ts";
import { History } from "../components/automations/parts.tsx";
import { ByHand } from "../components/devices/by-hand.tsx";
import { Hold } from "../components/devices/hold.tsx";
import { NotAllowed } from "../components/devices/not-allowed.tsx";
import { Reported } from "../components/devices/reported.tsx";
import { RoomForm } from "../components/devices/room-form.tsx";
import { DeviceSettings } from "../components/devices/settings.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { type Device, mayNameSafeState, maySwitch, safeWords } from "../devices.ts";
import { to } from "../route.ts";
import { positionWords, seriesOf, switchWords } from "../switches.ts";
import { reword } from "../titles/reword.ts";
import { useTitles } from "../titles/store.ts";
import { capital, plain, spanWords } from "../words.ts";

export function DevicePage({ name }: { name: string }) {
  const ask = () => call("query:switch.show.v1", { name });
  // What a rule wants may change with the clock alone.
  const { value, error } = usePolled(`the device ${name}`, ask, { ages: true });
  const all = useAnswer("query:switch.list.v1").value?.devices ?? [];
  const title = switchWords({ series: seriesOf(name) }, all, useTitles());
  const isGone = isKind(error, "not-found");
  return (
    <div class="automations">
      <p class="path">
        <a href={to.devices}>Devices</a>
      </p>
      <Title tab={title}>{title}</Title>
      {isGone ? (
        <p class="lead">No switch that you may see has this name.</p>
      ) : (
        <Problem error={error} />
      )}
      {value && !isGone && <Facts device={value} title={title} />}
    </div>
  );
}

function Facts({ device, title }: { device: Device; title: string }) {
  const { command, problem, safe, by_hand_seconds: seconds } = device;
  const access = useAccess();
  const titles = useTitles();
  const say: Say = (text) => reword(text, [], { titles, switches: [] });
  return (
    <>
      <div class="card present" aria-live="polite">
        <Reported device={device} />
        <p>{say(device.why)}</p>
        {problem && <p class="attention">{say(problem)}</p>}
        <Hold device={device} />
      </div>
      {maySwitch(access, command) ? (
        <ByHand device={device} />
      ) : (
        <NotAllowed topic={command.topic} />
      )}
      <Rules device={device} say={say} />
      <section aria-label="Safe state">
        <h2>Safe state</h2>
        {mayNameSafeState(access, command) ? (
          <DeviceSettings device={device} title={title} />
        ) : (
          <p>
            {capital(safeWords(safe, command))}.
            {seconds !== null && ` A change by hand stands for ${spanWords(seconds)}.`}
          </p>
        )}
      </section>
      <RoomForm key={device.series} series={device.series} />
      <History events={device.history} say={say} />
      <p class="more buttons">
        <a href={to.series(device.series)}>See its chart</a>
        <small class="id">ID: {plain(device.name)}</small>
      </p>
    </>
  );
}

function Rules({ device: { rules, command }, say }: { device: Device; say: Say }) {
  const titles = useTitles();
  return (
    <section aria-label="Its rules">
      <h2>Its rules</h2>
      {rules.length === 0 && <p class="soft">No automation switches it.</p>}
      <ul class="list padded">
        {rules.map(({ automation, wants, why }) => (
          <li key={automation}>
            <a href={to.automation(automation)}>{titles.automation(automation)}</a>
            Wants {wants ? `it ${positionWords(wants, command)}` : "nothing"}, because {say(why)}.
          </li>
        ))}
      </ul>
    </section>
  );
}
