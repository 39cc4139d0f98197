// One reading: its value, large, and what is wrong with it.

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { lastNumber, type Moment } from "../history.ts";
import { glance, scaleOf } from "../measure.ts";
import { to } from "../route.ts";
import { type MqttInput, positionOf } from "../switches.ts";
import { useTitles } from "../titles/store.ts";
import type { Reading } from "../types.ts";
import { capital, moment, plain } from "../words.ts";
import { LastDay } from "./last-day.tsx";
import { SwitchControl } from "./switch.tsx";
import { Time } from "./time.tsx";

interface ValueProps {
  reading: Reading;
  /** The MQTT input that records the series, if one does. */
  input: MqttInput | undefined;
}

interface CardProps extends ValueProps {
  children?: ComponentChildren;
}

export function SensorCard({ reading, input, children }: CardProps) {
  const { series } = reading;
  const titles = useTitles();
  const isMeasurement = (input?.kind ?? "measurement") === "measurement";
  return (
    <li class={isOld(reading) ? "sensor silent" : "sensor"}>
      <a href={to.series(series)}>{titles.sensor(series)}</a>
      {children}
      <small class="place">
        {titles.room(series) === null ? titles.place(series) : titles.device(series)}
      </small>
      <Value reading={reading} input={input} />
      {isMeasurement && <LastDay series={series} />}
      <State reading={reading} />
      {input?.command && (
        <SwitchControl series={series} command={input.command} reading={reading} />
      )}
    </li>
  );
}

/** Whether the reading has no current value. */
export function isOld({ stale, quality }: Reading): boolean {
  return stale || quality === "bad";
}

export function Value({ reading: { value, unit, time_us: us, undated }, input }: ValueProps) {
  const isButton = input?.kind === "button";
  // A button that comes back online has the value 0, which is no press.
  if (value === null || (isButton && value === 0)) {
    return (
      <p class="value">
        <span aria-hidden="true">–</span>
        <span class="unseen">No value</span>
      </p>
    );
  }
  if (isButton && undated) return <p class="value">Pressed</p>;
  if (isButton) {
    return (
      <p class="value">
        <small>Last pressed</small> <Time ms={us / 1_000} />
      </p>
    );
  }
  const position = input?.kind === "state" ? positionOf(value) : null;
  if (position !== null) return <p class="value">{capital(position)}</p>;
  const scale = scaleOf(unit, value);
  return (
    <p class="value">
      {glance(value / scale.size)} <small>{plain(scale.unit)}</small>
    </p>
  );
}

/** The status of a reading: offline, stale, failing, uncertain, undated or simulated. */
export function State({ reading }: { reading: Reading }) {
  const { series, quality, reason, stale, time_us: us, simulated } = reading;
  if (reading.offline) {
    return (
      <p class="state">
        Offline since <Time ms={us / 1_000} />
      </p>
    );
  }
  const why = reason ? `: ${plain(reason)}` : "";
  return (
    <>
      {stale && (
        <p class="state">
          No readings since <Time ms={us / 1_000} />
          {why}
        </p>
      )}
      {!stale && quality === "bad" && (
        <p class="state">
          <Failing key={series} series={series} />
          {why}
        </p>
      )}
      {!stale && quality === "uncertain" && <p class="state">Uncertain{why}</p>}
      {reading.undated && (
        <p class="soft">
          Age unknown, received <Time ms={us / 1_000} />
        </p>
      )}
      {simulated && <p class="soft">simulated</p>}
    </>
  );
}

/** A failed reading has the time of the last try. The last number says since when they fail. */
function Failing({ series }: { series: string }) {
  const [last, setLast] = useState<Moment | null | undefined>(undefined);
  useEffect(() => {
    lastNumber(series).then(setLast, () => {});
  }, []);
  if (last === undefined) return <>No value</>;
  if (last === null) return <>No value yet</>;
  return (
    <>
      Failing since{" "}
      <time dateTime={new Date(last.ms).toISOString()}>{moment(last.ms, last.apartMs)}</time>
    </>
  );
}
