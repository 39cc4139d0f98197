import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { useChosen } from "../chosen.ts";
import { Chart, type Series } from "../components/chart.tsx";
import { Failure } from "../components/failure.tsx";
import { Problem } from "../components/problem.tsx";
import { State, Value } from "../components/sensor.tsx";
import { Star } from "../components/star.tsx";
import { Title } from "../components/title.tsx";
import { DAY, type Past, SPANS, type Span, spanOfAll, useHistory } from "../history.ts";
import { glance, leastNoticeable, nameWords, scaleOf } from "../measure.ts";
import { useReadings } from "../readings.ts";
import { to } from "../route.ts";
import { plain } from "../words.ts";

/** The last range that the user chose, so that two sensors are easy to compare. */
let lastSpan: Span | null = null;

export function SeriesPage({ series }: { series: string }) {
  const { readings, error } = useReadings();
  const { series: chosen, toggle, sending } = useChosen(readings);
  const reading = readings?.find((each) => each.series === series);
  const [node = "", plugin = "", ...rest] = series.split("/");
  const name = plain(nameWords(rest.join("/")));
  return (
    <>
      <p class="path">
        <a href={to.sensors}>Sensors</a>
      </p>
      <div class="headed">
        <Title tab={name}>{name}</Title>
        <Star
          name={name}
          isChosen={chosen?.includes(series) ?? false}
          onClick={() => toggle(series)}
        />
      </div>
      <p class="lead">
        {plain(plugin)}, {plain(node)}
      </p>
      <Problem error={error} />
      <Failure sending={sending} />
      {readings && !reading && <p class="lead">No sensor is reporting under this name.</p>}
      {reading && (
        <div class="newest">
          <Value reading={reading} />
          <State reading={reading} />
        </div>
      )}
      <PastCharts series={series} name={name} />
      {reading && (
        <p class="more buttons">
          <a class="button" href={to.newAlarm(series)}>
            Set an alarm
          </a>
          <a class="button" href={to.newAutomation(series)}>
            Create an automation
          </a>
        </p>
      )}
    </>
  );
}

function PastCharts({ series, name }: { series: string; name: string }) {
  const [span, setSpan] = useState(lastSpan);
  useEffect(() => {
    if (span !== null) return;
    // If this query fails, the chart makes its own and shows the error.
    const first = spanOfAll(series).catch(() => DAY);
    void first.then((all) => setSpan((chosen) => chosen ?? all));
  }, []);
  const choose = (chosen: Span) => {
    lastSpan = chosen;
    setSpan(chosen);
  };
  return (
    <>
      <fieldset class="spans">
        <legend class="unseen">How far back</legend>
        {SPANS.map((each) => (
          <button
            key={each.name}
            type="button"
            aria-pressed={each === span}
            onClick={() => choose(each)}
          >
            {each.name}
          </button>
        ))}
      </fieldset>
      {span && <PastChart series={series} name={name} span={span} />}
    </>
  );
}

function PastChart({ series, name, span }: { series: string; name: string; span: Span }) {
  const { value, error } = useHistory(series, span);
  const next = useMemo(() => value && seriesOf(name, value, span.step), [value]);
  // One chart makes room for the next when that is there: nothing on the page jumps.
  const last = useRef(next);
  last.current = next ?? last.current;
  const drawn = last.current;
  const isEmpty = drawn?.values.every((value) => value === null);
  return (
    <>
      <Problem error={error} />
      {isEmpty && <p class="lead">There are no readings in this period.</p>}
      {drawn && !isEmpty && <Chart series={drawn} />}
    </>
  );
}

function seriesOf(name: string, past: Past, step: number): Series {
  const largest = Math.max(0, ...past.max.map((value) => Math.abs(value ?? 0)));
  const { unit, size } = scaleOf(past.unit, largest);
  const scaled = (values: (number | null)[]) =>
    values.map((value) => (value === null ? null : value / size));
  return {
    name,
    say: (value) => `${glance(value)} ${plain(unit)}`.trim(),
    times: past.times_us.map((us) => us / 1e6),
    step,
    values: scaled(past.mean),
    least: scaled(past.min),
    most: scaled(past.max),
    span: past.span,
    height: leastNoticeable(past.unit, largest) / size,
  };
}
