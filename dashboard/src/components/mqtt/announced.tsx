// The devices that announce themselves at the broker.

import { refreshAll } from "../../answer.ts";
import { announcedTitles, type Entity, keepTitles, type Mqtt, useEntities } from "../../mqtt.ts";
import { useSender } from "../../send.ts";
import { seriesOf } from "../../switches.ts";
import { useTitles } from "../../titles/store.ts";
import { plain } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { Failure } from "../failure.tsx";
import { Problem } from "../problem.tsx";

type Named = [name: string, entity: Entity];

export function Announced({ mqtt }: { mqtt: Mqtt }) {
  const { value, error } = useEntities(mqtt);
  const devices = new Map<string, Named[]>();
  for (const named of Object.entries(value ?? {})) {
    const [device = ""] = named[0].split("/");
    devices.set(device, [...(devices.get(device) ?? []), named]);
  }
  return (
    <div class="announced">
      <h3>Devices on the broker</h3>
      <Problem error={error} />
      {value === null && error === null && <p class="soft">Listening…</p>}
      {value !== null && devices.size === 0 && <p class="soft">No device has announced itself.</p>}
      <ul class="list padded">
        {[...devices].map(([device, entities]) => (
          <Device key={device} device={device} entities={entities} recorded={mqtt.inputs} />
        ))}
      </ul>
      <button type="button" onClick={refreshAll}>
        Search again
      </button>
    </div>
  );
}

function Device(props: { device: string; entities: Named[]; recorded: Mqtt["inputs"] }) {
  const { device, entities, recorded } = props;
  const { sending, send, isBusy } = useSender();
  const known = entities.filter(([, { input }]) => input !== null);
  const open = known.filter(([name]) => !Object.hasOwn(recorded, name));
  const record = async () => {
    const added: Named[] = [];
    for (const [name, entity] of open) {
      const { input } = entity;
      if (input === null || !(await send("action:mqtt.add.v1", { name, ...input }))) break;
      added.push([name, entity]);
    }
    await keepTitles(Object.fromEntries(added));
  };
  const titles = useTitles().orElse(announcedTitles(Object.fromEntries(entities)));
  const short = (name: string) => titles.sensor(seriesOf(name));
  const title = titles.device(seriesOf(device));
  return (
    <li>
      <div class="apart">
        <b>{title}</b>
        {open.length > 0 && (
          <Allowed to="put" at={`/.althing/mqtt/inputs/${device}`}>
            <button type="button" disabled={isBusy} onClick={record}>
              Record<span class="unseen"> {title}</span>
            </button>
          </Allowed>
        )}
        {open.length === 0 && known.length > 0 && <span class="soft">recorded</span>}
      </div>
      <small>{known.map(([name]) => short(name)).join(", ")}</small>
      {entities.map(
        ([name, { reason }]) =>
          reason !== null && (
            <small key={name}>
              Without {short(name)}: {plain(reason)}
            </small>
          ),
      )}
      <Failure sending={sending} />
    </li>
  );
}
