// A chart over time, for mouse, touch, keyboard and screen readers. uPlot draws it; the rest is here.

import { useEffect, useId, useRef, useState } from "preact/hooks";
import { moment } from "../words.ts";
import type { Drawing } from "./drawing.ts";

export interface Series {
  /** What is measured, such as "Changes". */
  name: string;
  /** A value with its unit. */
  say: (value: number) => string;
  /** Seconds since the epoch, ascending. */
  times: number[];
  /** The interval between the times, in seconds. */
  step: number;
  /** A value that is not known is a gap, and stays one. */
  values: (number | null)[];
  /** The least and the most, where a value stands for several. */
  least?: (number | null)[];
  most?: (number | null)[];
  /** The range of the x axis, in seconds. By default, from the first time to the last. */
  span?: [from: number, to: number];
  /** The minimum range of the y axis, so that small changes look small. */
  height?: number;
  /** Whether the values are on and off. Each then lasts until the next. */
  isState?: boolean;
}

export function Chart({ series }: { series: Series }) {
  const canvas = useRef<HTMLDivElement>(null);
  const drawing = useRef<Drawing | null>(null);
  /** A time rather than an index, because new values arrive while an old one is selected. */
  const [chosen, setChosen] = useState<number | null>(null);
  const table = useId();
  const { times } = series;
  const last = times.length - 1;
  const at = chosen === null ? last : Math.max(0, placeOf(chosen, times));
  const now = useRef({ series, chosen });
  now.current = { series, chosen };

  useEffect(() => {
    let isGone = false;
    // The page is there before the code that draws.
    void import("./drawing.ts").then(({ Drawing }) => {
      if (isGone || !canvas.current) return;
      drawing.current = new Drawing(canvas.current, setChosen);
      drawing.current.show(now.current.series, now.current.chosen);
    });
    return () => {
      isGone = true;
      drawing.current?.remove();
      drawing.current = null;
    };
  }, []);
  useEffect(() => drawing.current?.show(series, chosen), [series]);
  useEffect(() => drawing.current?.point(chosen), [chosen]);

  const move = (event: KeyboardEvent) => {
    const to = { ArrowLeft: at - 1, ArrowRight: at + 1, Home: 0, End: last, Escape: null }[
      event.key
    ];
    if (to === undefined) return;
    event.preventDefault();
    setChosen(to === null ? null : (times[Math.max(0, Math.min(last, to))] ?? null));
  };
  return (
    <figure class="chart">
      <figcaption>
        {series.name} <output>{words(series, at)}</output>
      </figcaption>
      <div
        ref={canvas}
        class="canvas"
        role="slider"
        tabIndex={0}
        aria-label={`${series.name}, a chart; arrow keys move through time`}
        aria-valuemin={0}
        aria-valuemax={Math.max(0, last)}
        aria-valuenow={Math.max(0, at)}
        aria-valuetext={words(series, at)}
        aria-details={table}
        onKeyDown={move}
      />
      <Table id={table} series={series} />
    </figure>
  );
}

/** The place of the last of `times` that is not after `seconds`. */
function placeOf(seconds: number, times: number[]): number {
  return times.findLastIndex((time) => time <= seconds);
}

function words(series: Series, at: number): string {
  const seconds = series.times[at];
  if (seconds === undefined) return "";
  const [value = "", low, high] = columnsOf(series, at).map((value) => valueWords(series, value));
  const spread = low === high ? "" : `, from ${low} to ${high}`;
  return `${whenOf(series, seconds)}: ${value}${spread}`;
}

function whenOf({ step }: Series, seconds: number): string {
  return moment(seconds * 1_000, step * 1_000);
}

function valueWords({ say }: Series, value: number | null): string {
  return value === null ? "unknown" : say(value);
}

function Table({ id, series }: { id: string; series: Series }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details id={id} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>As a table</summary>
      {isOpen && <Rows series={series} />}
    </details>
  );
}

/** The values of a line of the table; a single null for a gap. */
function columnsOf({ values, least, most }: Series, at: number): (number | null)[] {
  const value = values[at] ?? null;
  if (value === null || !least || !most) return [value];
  return [value, least[at] ?? value, most[at] ?? value];
}

function Rows({ series }: { series: Series }) {
  const { name, times, least } = series;
  const columns = least ? ["Mean", "Lowest", "Highest"] : [name];
  const rows = times.map((seconds, at) => (
    <tr key={seconds}>
      <th scope="row">{whenOf(series, seconds)}</th>
      {columnsOf(series, at).map((value, column) => (
        <td key={column} colSpan={value === null ? columns.length : 1}>
          {valueWords(series, value)}
        </td>
      ))}
    </tr>
  ));
  return (
    // biome-ignore lint/a11y/useSemanticElements: a group that is not part of a form.
    // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls must be reached by keyboard.
    <div class="scroll" tabIndex={0} role="group" aria-label={`${name}, a table`}>
      <table>
        <thead>
          <tr>
            <th scope="col">Time</th>
            {columns.map((column) => (
              <th key={column} scope="col">
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{rows.reverse()}</tbody>
      </table>
    </div>
  );
}
