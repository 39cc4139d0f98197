// One reading: its number, large, and what is wrong with it.

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { lastNumber, type Moment } from "../history.ts";
import { glance, nameWords, scaleOf } from "../measure.ts";
import { to } from "../route.ts";
import type { Reading } from "../types.ts";
import { moment, plain } from "../words.ts";
import { LastDay } from "./last-day.tsx";
import { Time } from "./time.tsx";

interface CardProps {
  reading: Reading;
  /** Says where the sensor is, when no heading does. */
  hasPlace?: boolean;
  children?: ComponentChildren;
}

export function SensorCard({ reading, hasPlace = false, children }: CardProps) {
  const { series, name, node, plugin } = reading;
  return (
    <li class={isOld(reading) ? "sensor silent" : "sensor"}>
      <a href={to.series(series)}>{plain(nameWords(name))}</a>
      {children}
      {hasPlace && (
        <small class="place">
          {plain(plugin)}, {plain(node)}
        </small>
      )}
      <Value reading={reading} />
      <LastDay series={series} />
      <State reading={reading} />
    </li>
  );
}

/** Whether the reading has no current value. */
function isOld({ stale, quality }: Reading): boolean {
  return stale || quality === "bad";
}

export function Value({ reading: { value, unit } }: { reading: Reading }) {
  if (value === null) {
    return (
      <p class="value">
        <span aria-hidden="true">–</span>
        <span class="unseen">No value</span>
      </p>
    );
  }
  const scale = scaleOf(unit, value);
  return (
    <p class="value">
      {glance(value / scale.size)} <small>{plain(scale.unit)}</small>
    </p>
  );
}

/** The status of a reading: stale, failing, uncertain or simulated. */
export function State({ reading }: { reading: Reading }) {
  const { series, quality, reason, stale, time_us: us, simulated } = reading;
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
