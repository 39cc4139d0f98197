import { useChosen } from "../chosen.ts";
import { useInputs } from "../mqtt.ts";
import { useReadings } from "../readings.ts";
import { to } from "../route.ts";
import { inputOf } from "../switches.ts";
import { SensorCard } from "./sensor.tsx";

/** The sensors that the owner wants to see first. */
export function ChosenSensors() {
  const { readings } = useReadings();
  const inputs = useInputs();
  const { series } = useChosen(readings);
  const chosen = series?.flatMap((each) => readings?.find(({ series }) => series === each) ?? []);
  if (!chosen || chosen.length === 0) return null;
  return (
    <div class="chosen">
      <h2>Rooms and sensors</h2>
      <a class="soft" href={to.sensors}>
        All sensors
      </a>
      <ul class="sensors">
        {chosen.map((reading) => (
          <SensorCard
            key={reading.series}
            reading={reading}
            input={inputOf(reading.series, inputs)}
            hasPlace
          />
        ))}
      </ul>
    </div>
  );
}
