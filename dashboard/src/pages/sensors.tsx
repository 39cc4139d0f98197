import { Thermometer } from "lucide-preact";
import { SETTINGS, useAccess } from "../access.ts";
import { useChosen } from "../chosen.ts";
import { Empty } from "../components/empty.tsx";
import { Failure } from "../components/failure.tsx";
import { Problem } from "../components/problem.tsx";
import { SensorCard } from "../components/sensor.tsx";
import { Star } from "../components/star.tsx";
import { Title } from "../components/title.tsx";
import { useInputs } from "../mqtt.ts";
import { useReadings } from "../readings.ts";
import { byRoom } from "../rooms.ts";
import { to } from "../route.ts";
import { inputOf, seriesOf } from "../switches.ts";
import { useTitles } from "../titles/store.ts";
import { MQTT_NODE, type Titles } from "../titles/titles.ts";
import type { Reading } from "../types.ts";
import { plain } from "../words.ts";

export function SensorsPage() {
  const { readings, error } = useReadings();
  const titles = useTitles();
  const inputs = useInputs();
  const { series: chosen, choose, sending } = useChosen(readings);
  const awaited = Object.keys(inputs)
    .map(seriesOf)
    .filter((series) => readings?.every((reading) => reading.series !== series));
  return (
    <>
      <Title tab="Sensors">Sensors</Title>
      <p class="lead">
        The starred sensors are on the home page. Open a sensor for its history and its room.
      </p>
      <Problem error={error} />
      <Failure sending={sending} />
      {readings?.length === 0 && awaited.length === 0 && <NoSensors />}
      {groupsOf(readings ?? [], titles).map(({ id, heading, readings }) => (
        <section key={id}>
          <h2>{heading}</h2>
          <ul class="sensors">
            {readings.map((reading) => (
              <SensorCard
                key={reading.series}
                reading={reading}
                input={inputOf(reading.series, inputs)}
              >
                <Star
                  name={titles.sensor(reading.series)}
                  isChosen={chosen?.includes(reading.series) ?? false}
                  choose={(isChosen) => choose(reading.series, isChosen)}
                />
              </SensorCard>
            ))}
          </ul>
        </section>
      ))}
      {awaited.length > 0 && (
        <section>
          <h2>Waiting for a first reading</h2>
          <ul class="list padded">
            {awaited.map((series) => (
              <li key={series}>
                <a href={to.series(series)}>{titles.series(series)}</a>
              </li>
            ))}
          </ul>
        </section>
      )}
    </>
  );
}

interface Group {
  id: string;
  heading: string;
  readings: Reading[];
}

/** A group for each room. Sensors that are in no room are grouped by their machine. */
function groupsOf(readings: Reading[], titles: Titles): Group[] {
  return byRoom(readings, titles).flatMap(({ name, things }) => {
    if (name !== null) return [{ id: `room ${name}`, heading: name, readings: things }];
    return [...new Set(things.map(({ node }) => node))].map((node) => ({
      id: `node ${node}`,
      heading: node === MQTT_NODE ? "MQTT devices" : plain(node),
      readings: things.filter((reading) => reading.node === node),
    }));
  });
}

function NoSensors() {
  const mayConnect = useAccess().may("put", `${SETTINGS}/mqtt`);
  return (
    <Empty icon={Thermometer} title="No readings yet">
      <p>
        Each sensor will appear here with its value and its history.{" "}
        {mayConnect
          ? "Many home sensors announce themselves to an MQTT broker."
          : "An owner can add them."}
      </p>
      {mayConnect && (
        <a class="button" href={to.devices}>
          Connect a broker
        </a>
      )}
    </Empty>
  );
}
