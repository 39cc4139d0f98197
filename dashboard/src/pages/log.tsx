import { useEffect, useId, useMemo, useState } from "preact/hooks";
import { learnActors, programOf } from "../actors.ts";
import { isDenied } from "../api.ts";
import { useCell } from "../cell.ts";
import { Chart } from "../components/chart.tsx";
import { Problem } from "../components/problem.tsx";
import { useNow } from "../components/time.tsx";
import { Title } from "../components/title.tsx";
import { applied, link } from "../live.ts";
import {
  type Filter,
  followLog,
  type Known,
  type LogView,
  log,
  matches,
  programsOf,
  readAll,
  readBack,
  toNewest,
} from "../log.ts";
import { nameOf, names } from "../names.ts";
import { MINUTE_S, perMinute } from "../rate.ts";
import { to } from "../route.ts";
import { isNumberOf } from "../search.ts";
import { count, number, plain } from "../words.ts";
import { Rows } from "./log-rows.tsx";

const ROWS_MORE = 100;
/** Rows in the page at a time; a phone draws no more without a pause. */
const ROWS_SHOWN_MAX = 500;

const EVERYTHING: Filter = { text: "", author: "", program: "", onlyFailures: false, all: false };
/** The last filter, which is still set after the user has opened an entry. */
let lastFilter = EVERYTHING;
let lastCount = ROWS_MORE;

export function LogPage() {
  const view = useCell(log);
  const known = useKnown();
  const [filter, setFilter] = useState(lastFilter);
  const [wanted, setWanted] = useState(lastCount);
  lastFilter = filter;
  lastCount = wanted;
  const found = useMemo(
    () => view.rows.filter((row) => matches(row, filter, known)),
    [view.rows, filter, known],
  );

  useEffect(() => readAll(filter.all), [filter.all]);
  useEffect(followLog, []);
  useEffect(() => learnActors(view.rows.flatMap((row) => row.actors)), [view.rows]);
  const hasFound = (count: number) => (rows: LogView["rows"]) =>
    rows.filter((row) => matches(row, filter, known)).length >= count;
  useEffect(() => {
    // Each keystroke starts a search, and only the last one continues.
    let isOver = false;
    const isEnough = hasFound(wanted);
    void readBack((rows) => isOver || isEnough(rows));
    return () => {
      isOver = true;
    };
  }, [filter, wanted, view.isCurrent]);

  // Further back, the newest rows make room for older ones.
  const first = Math.max(0, Math.min(wanted, found.length) - ROWS_SHOWN_MAX);
  const shown = found.slice(first, Math.max(wanted, 0));
  const newest = () => {
    setWanted(ROWS_MORE);
    if (!view.isAtEnd) void toNewest();
  };
  const older = () => {
    const more = found.length + ROWS_MORE;
    setWanted(more);
    void readBack(hasFound(more), true);
  };
  if (isDenied(view.error) && view.rows.length === 0) {
    return (
      <>
        <Title tab="Log">Log</Title>
        <Problem error={view.error} />
      </>
    );
  }
  return (
    <>
      <Title tab="Log">Log</Title>
      <p class="lead">Everything that has happened here, newest first.</p>
      <Activity view={view} />
      <Filters filter={filter} view={view} known={known} onChange={setFilter} />
      <Problem error={view.error} />
      {(first > 0 || !view.isAtEnd) && (
        <p class="more">
          Newer entries are not shown.{" "}
          <button type="button" onClick={newest}>
            Go to the newest
          </button>
        </p>
      )}
      <Rows rows={shown} />
      <More view={view} filter={filter} found={found.length} onMore={older} />
    </>
  );
}

function useKnown(): Known {
  const people = useCell(names);
  const programs = useCell(programOf);
  return useMemo(() => ({ nameOf, programOf: programs }), [people, programs]);
}

function Activity({ view }: { view: LogView }) {
  const now = useNow();
  const connection = useCell(link);
  // Before the newest entries are read, and while the node is offline, the last minutes are not known.
  const readMs = view.isCurrent ? null : (view.rows.find((row) => row.ms !== null)?.ms ?? 0);
  const untilMs = connection.state === "away" ? (connection.since ?? 0) : readMs;
  const isWhole = view.from <= view.firstKept && view.firstKept <= 1;
  const series = useMemo(() => {
    const { times, counts } = perMinute(view.rows, now, { isWhole, untilMs });
    const say = (value: number) => count(value, "change");
    return { name: "Changes per minute", say, times, step: MINUTE_S, values: counts };
  }, [view.rows, now, isWhole, untilMs]);
  return view.rows.length === 0 || !view.isAtEnd ? null : <Chart series={series} />;
}

interface FiltersProps {
  filter: Filter;
  view: LogView;
  known: Known;
  onChange: (filter: Filter) => void;
}

function Filters({ filter, view, known, onChange }: FiltersProps) {
  const change = (part: Partial<Filter>) => onChange({ ...filter, ...part });
  const authors = useMemo(() => {
    const keys = new Set([...names.value.keys(), ...view.rows.flatMap((row) => row.author ?? [])]);
    return [...keys].map((key): [string, string] => [key, nameOf(key)]);
  }, [view.rows, known]);
  const programs = useMemo(() => {
    const ids = new Set(view.rows.flatMap((row) => programsOf(row, known)));
    return [...ids].map((id): [string, string] => [id, id]);
  }, [view.rows, known]);
  return (
    <search class="filters">
      <input
        type="search"
        aria-label="Search the log"
        placeholder="Search"
        value={filter.text}
        onInput={(event) => change({ text: event.currentTarget.value })}
      />
      <Pick
        label="Who"
        all="Everyone"
        options={authors}
        value={filter.author}
        onChange={(author) => change({ author })}
      />
      <Pick
        label="Program"
        all="All programs"
        options={programs}
        value={filter.program}
        onChange={(program) => change({ program })}
      />
      <Tick
        label="Only failures"
        checked={filter.onlyFailures}
        onChange={(onlyFailures) => change({ onlyFailures })}
      />
      <Tick label="Include housekeeping" checked={filter.all} onChange={(all) => change({ all })} />
    </search>
  );
}

interface PickProps {
  label: string;
  all: string;
  options: [value: string, text: string][];
  value: string;
  onChange: (value: string) => void;
}

function Pick({ label, all, options, value, onChange }: PickProps) {
  const sorted = [...options].sort(([, one], [, other]) => one.localeCompare(other));
  return (
    <select
      aria-label={label}
      value={value}
      onChange={(event) => onChange(event.currentTarget.value)}
    >
      <option value="">{all}</option>
      {sorted.map(([key, text]) => (
        <option key={key} value={key}>
          {plain(text)}
        </option>
      ))}
    </select>
  );
}

function Tick(props: { label: string; checked: boolean; onChange: (checked: boolean) => void }) {
  const id = useId();
  return (
    <label class="check" for={id}>
      <input
        id={id}
        type="checkbox"
        checked={props.checked}
        onChange={(event) => props.onChange(event.currentTarget.checked)}
      />
      {props.label}
    </label>
  );
}

interface MoreProps {
  view: LogView;
  filter: Filter;
  found: number;
  onMore: () => void;
}

/** The end of the list: how far the log was searched, and a button for older entries. */
function More({ view, filter, found, onMore }: MoreProps) {
  const { rows, from: oldest, to: newest, firstKept, isReading, isAtEnd } = view;
  if (newest === 0) return <p class="more">{isReading ? "Reading the log…" : ""}</p>;
  const isSearch = filter.text.trim() !== "";
  const isWhole = oldest <= firstKept;
  const isLong = isSearch && rows.some((row) => row.isCut);
  const from = isAtEnd ? "" : `from entry ${number(newest)} `;
  return (
    <div class="more">
      {!isWhole && (
        <button type="button" disabled={isReading} onClick={onMore}>
          {isReading ? "Reading…" : isSearch ? "Search further back" : "Older entries"}
        </button>
      )}
      <p>
        {found === 0 && isWhole && isAtEnd && firstKept <= 1 && "Nothing like that is in the log. "}
        {found === 0 && !isReading && !(isWhole && isAtEnd && firstKept <= 1) && "Nothing yet. "}
        {isSearch ? "Searched" : "Read"} {from}back to entry {number(oldest)}
        {isWhole && firstKept > 1 && ", the oldest one stored"}
        {!filter.all && ", without housekeeping"}.
        {isLong && " Only the beginning of long entries is searched."}
      </p>
      <Named text={filter.text} />
    </div>
  );
}

/** The way to an entry that was asked for by its number, however far back it is. */
function Named({ text }: { text: string }) {
  const last = useCell(applied);
  const index = Number(text.replace(/\D/g, ""));
  if (!isNumberOf(index, text) || index > last) return null;
  return <a href={to.entry(index)}>Open entry {number(index)}</a>;
}
