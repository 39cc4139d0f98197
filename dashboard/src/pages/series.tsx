import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { useChosen } from "../chosen.ts";
import { Allowed } from "../components/allowed.tsx";
import { Chart, type Series } from "../components/chart.tsx";
import { RoomForm } from "../components/devices/room-form.tsx";
import { Failure } from "../components/failure.tsx";
import { Problem } from "../components/problem.tsx";
import { Rename } from "../components/rename.tsx";
import { State, Value } from "../components/sensor.tsx";
import { Star } from "../components/star.tsx";
import { SwitchControl } from "../components/switch.tsx";
import { Time } from "../components/time.tsx";
import { Title } from "../components/title.tsx";
import { DAY, type Past, SPANS, type Span, spanOfAll, useHistory } from "../history.ts";
import { glance, leastNoticeable, scaleOf } from "../measure.ts";
import { useInputs } from "../mqtt.ts";
import { nodeNow, useReadings } from "../readings.ts";
import { to } from "../route.ts";
import { inputOf } from "../switches.ts";
import { useTitles } from "../titles/store.ts";
import { deviceOf } from "../titles/titles.ts";
import { count, plain, spanWords } from "../words.ts";

/** The last range that the user chose, so that two sensors are easy to compare. */
let lastSpan: Span | null = null;

export function SeriesPage({ series }: { series: string }) {
  const { readings, error } = useReadings();
  const { series: chosen, choose, sending } = useChosen(readings);
  const reading = readings?.find((each) => each.series === series);
  const input = inputOf(series, useInputs());
  const titles = useTitles();
  const name = titles.sensor(series);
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
          choose={(isChosen) => choose(series, isChosen)}
        />
      </div>
      <p class="lead">{titles.place(series)}</p>
      <Problem error={error} />
      <Failure sending={sending} />
      {readings && !reading && (
        <p class="lead">
          {input ? "The device has not reported yet." : "No sensor is reporting under this name."}
        </p>
      )}
      {reading && (
        <div class="newest">
          <Value reading={reading} input={input} />
          <State reading={reading} />
        </div>
      )}
      {input?.command && (
        <SwitchControl series={series} command={input.command} reading={reading} />
      )}
      <PastCharts series={series} name={name} isState={input?.kind === "state"} />
      {reading && (
        <p class="more buttons">
          <Allowed to="alarm">
            <a class="button" href={to.newAlarm(series)}>
              Set an alarm
            </a>
          </Allowed>
          <Allowed to="automation">
            <a class="button" href={to.newAutomation(series)}>
              Create an automation
            </a>
          </Allowed>
        </p>
      )}
      {(reading || input) && <RoomForm key={series} series={series} />}
      {(reading || input) && <Names series={series} />}
    </>
  );
}

function Names({ series }: { series: string }) {
  const access = useAccess();
  const mayRename = (id: string) => access.may("put", `/readings/${id}`);
  const device = deviceOf(series);
  return (
    <div class="more buttons">
      {mayRename(series) && <Rename kind="series" id={series} />}
      {mayRename(device) && <Rename kind="series" id={device} label="Rename the device…" />}
      <small class="id">ID: {plain(series)}</small>
    </div>
  );
}

interface Subject {
  series: string;
  name: string;
  isState: boolean;
}

function PastCharts(subject: Subject) {
  const [span, setSpan] = useState(lastSpan);
  useEffect(() => {
    if (span !== null) return;
    // If this query fails, the chart makes its own and shows the error.
    const first = spanOfAll(subject.series).catch(() => DAY);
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
      {span && <PastChart {...subject} span={span} />}
    </>
  );
}

function PastChart({ series, name, isState, span }: Subject & { span: Span }) {
  const { value, error } = useHistory(series, span);
  const next = useMemo(
    () => value && seriesOf(name, isState, isState ? untilNow(value) : value, span.step),
    [value, name, isState],
  );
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
      <Gaps gaps={value?.gaps ?? []} />
    </>
  );
}

function Gaps({ gaps }: { gaps: NonNullable<Past["gaps"]> }) {
  const last = gaps.at(-1);
  if (last === undefined) return null;
  return (
    <p class="soft">
      This period has {count(gaps.length, "gap")} in which no node was listening, so values may be
      missing. {gaps.length === 1 ? "It" : "The last one"} began at{" "}
      <Time ms={last.from_us / 1_000} />, and lasted{" "}
      {lengthWords((last.to_us - last.from_us) / 1e6)}.
    </p>
  );
}

function lengthWords(seconds: number): string {
  const unit = [3_600, 60].find((unit) => seconds >= 2 * unit) ?? 1;
  return `about ${spanWords(Math.max(1, Math.round(seconds / unit)) * unit)}`;
}

/** A state lasts until the next report, so its last one reaches to the present. A gap would end it with a null. */
function untilNow(past: Past): Past {
  const nowUs = nodeNow() * 1_000;
  // A step that has both states does not tell which came last.
  const isClear = past.min.at(-1) != null && past.min.at(-1) === past.max.at(-1);
  if (!isClear || nowUs <= (past.times_us.at(-1) ?? 0)) return past;
  const held = (values: (number | null)[]) => [...values, ...values.slice(-1)];
  const { times_us: times, mean, min, max } = past;
  return { ...past, times_us: [...times, nowUs], mean: held(mean), min: held(min), max: held(max) };
}

/** The mean of a state lies between 0 and 1 if the state changed within one step, or the device was moving. */
function stateWords(mean: number): string {
  if (mean > 0 && mean < 1) return "Between on and off";
  return mean === 0 ? "Off" : "On";
}

function seriesOf(name: string, isState: boolean, past: Past, step: number): Series {
  const largest = Math.max(0, ...past.max.map((value) => Math.abs(value ?? 0)));
  const { unit, size } = scaleOf(past.unit, largest);
  const scaled = (values: (number | null)[]) =>
    values.map((value) => (value === null ? null : value / size));
  return {
    name,
    isState,
    say: isState ? stateWords : (value) => `${glance(value)} ${plain(unit)}`.trim(),
    times: past.times_us.map((us) => us / 1e6),
    step,
    values: scaled(past.mean),
    least: scaled(past.min),
    most: scaled(past.max),
    span: past.span,
    height: leastNoticeable(past.unit, largest) / size,
  };
}
