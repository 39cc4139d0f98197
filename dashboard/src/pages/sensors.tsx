import { useChosen } from "../chosen.ts";
import { Command } from "../components/command.tsx";
import { Failure } from "../components/failure.tsx";
import { Problem } from "../components/problem.tsx";
import { SensorCard } from "../components/sensor.tsx";
import { Star } from "../components/star.tsx";
import { Title } from "../components/title.tsx";
import { useInputs } from "../mqtt.ts";
import { useReadings } from "../readings.ts";
import { to } from "../route.ts";
import { inputOf } from "../switches.ts";
import { useTitles } from "../titles/store.ts";
import { MQTT_NODE } from "../titles/titles.ts";
import type { Reading } from "../types.ts";
import { plain } from "../words.ts";

export function SensorsPage() {
  const { readings, error } = useReadings();
  const titles = useTitles();
  const inputs = useInputs();
  const { series: chosen, toggle, sending } = useChosen(readings);
  return (
    <>
      <Title tab="Sensors">Sensors</Title>
      <p class="lead">
        The latest readings from your machines. Star a sensor to show it on the home page.
      </p>
      <Problem error={error} />
      <Failure sending={sending} />
      {readings?.length === 0 && <NoSensors />}
      {groups(readings ?? [], ({ node }) => node).map(([node, ofNode]) => (
        <section key={node} aria-label={nodeWords(node)}>
          <h2>{nodeWords(node)}</h2>
          {groups(ofNode, ({ plugin }) => plugin).map(([plugin, ofPlugin]) => (
            <div key={plugin}>
              <h3>{titles.device(`${node}/${plugin}`)}</h3>
              <ul class="sensors">
                {ofPlugin.map((reading) => (
                  <SensorCard
                    key={reading.series}
                    reading={reading}
                    input={inputOf(reading.series, inputs)}
                  >
                    <Star
                      name={titles.sensor(reading.series)}
                      isChosen={chosen?.includes(reading.series) ?? false}
                      onClick={() => toggle(reading.series)}
                    />
                  </SensorCard>
                ))}
              </ul>
            </div>
          ))}
        </section>
      ))}
    </>
  );
}

function nodeWords(node: string): string {
  return node === MQTT_NODE ? "MQTT devices" : plain(node);
}

function groups(readings: Reading[], nameOf: (reading: Reading) => string): [string, Reading[]][] {
  const found = new Map<string, Reading[]>();
  for (const reading of readings) {
    const name = nameOf(reading);
    found.set(name, [...(found.get(name) ?? []), reading]);
  }
  return [...found];
}

function NoSensors() {
  return (
    <div class="empty">
      <p>
        <b>There are no readings yet.</b> Each sensor will appear here with its current value and
        its history. Many home sensors announce themselves to an MQTT broker.
      </p>
      <p>
        <a class="button" href={to.devices}>
          Connect a broker
        </a>
      </p>
      <p>A node with a simulated board has sensors to try:</p>
      <Command>althing up --board simulated</Command>
    </div>
  );
}
