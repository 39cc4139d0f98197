import { Plug } from "lucide-preact";
import { SETTINGS, useAccess } from "../../access.ts";
import { useAnswer, usePolled } from "../../answer.ts";
import { call, needsUpgrade } from "../../api.ts";
import { useChosen } from "../../chosen.ts";
import type { Device } from "../../devices.ts";
import { useInputs } from "../../mqtt.ts";
import { useReadings } from "../../readings.ts";
import { byRoom } from "../../rooms.ts";
import { to } from "../../route.ts";
import { inputOf, switchWords } from "../../switches.ts";
import { useTitles } from "../../titles/store.ts";
import type { Reading } from "../../types.ts";
import { Empty } from "../empty.tsx";
import { Problem } from "../problem.tsx";
import { SensorCard } from "../sensor.tsx";
import { SwitchTile } from "./tile.tsx";

const LIST = "query:switch.list.v1";

/** The rooms of the home page: all switches, and the starred sensors. An observer has no switches. */
export function Rooms({ isObserver }: { isObserver: boolean }) {
  const ask = async () => (isObserver ? [] : (await call(LIST)).devices);
  const { value, error } = usePolled(`${LIST} unless ${isObserver}`, ask);
  const { readings } = useReadings();
  const chosen = useChosen(readings).series ?? [];
  if (value === null && error === null) return null;
  // An older member lists no switches, and their last known states would pass for current ones.
  const devices = needsUpgrade(error) ? [] : (value ?? []);
  const sensors = chosen
    .filter((series) => !devices.some((device) => device.series === series))
    .flatMap((series) => readings?.find((reading) => reading.series === series) ?? []);
  if (devices.length + sensors.length === 0) return null;
  return (
    <section aria-label="Rooms">
      <div class="home-heading">
        <h2>Rooms</h2>
        <a href={to.sensors}>All sensors</a>
      </div>
      {!needsUpgrade(error) && <Problem error={error} />}
      <RoomGrid devices={devices} sensors={sensors} readings={readings} />
    </section>
  );
}

/** Each recorded switch, in its room. */
export function Switches() {
  const { value, error } = useAnswer(LIST);
  const { readings } = useReadings();
  const mayRecord = useAccess().may("put", `${SETTINGS}/mqtt`);
  return (
    <section class="switches" aria-label="Switches">
      <h2 class="unseen">Switches</h2>
      <Problem error={error} />
      {value?.devices.length === 0 && (
        <Empty icon={Plug} title="No switches yet">
          {mayRecord
            ? "Plugs, valves and lamps appear here once you record them from the broker, below."
            : "Plugs, valves and lamps appear here once an owner has added them."}
        </Empty>
      )}
      {value && !needsUpgrade(error) && (
        <RoomGrid devices={value.devices} sensors={[]} readings={readings} />
      )}
    </section>
  );
}

interface GridProps {
  devices: Device[];
  sensors: Reading[];
  /** All readings, among them those of the switches. */
  readings: Reading[] | null;
}

function RoomGrid({ devices, sensors, readings }: GridProps) {
  const titles = useTitles();
  const inputs = useInputs();
  const rooms = byRoom([...devices, ...sensors], titles);
  return (
    <div class="rooms">
      {rooms.map(({ name, things }) => (
        <div key={name ?? ""} class={name === null ? "room unplaced" : "room"}>
          {(name !== null || rooms.length > 1) && <h3>{name ?? "Elsewhere"}</h3>}
          <ul class="room-tiles">
            {things
              .filter((it) => "command" in it)
              .map((device) => (
                <SwitchTile
                  key={device.name}
                  device={device}
                  title={switchWords(device, devices, titles)}
                  reading={readings?.find(({ series }) => series === device.series)}
                />
              ))}
          </ul>
          <ul class="room-tiles">
            {things
              .filter((it) => "quality" in it)
              .map((reading) => (
                <SensorCard
                  key={reading.series}
                  reading={reading}
                  input={inputOf(reading.series, inputs)}
                />
              ))}
          </ul>
        </div>
      ))}
    </div>
  );
}
