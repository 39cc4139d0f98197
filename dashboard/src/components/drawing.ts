// uPlot, with what it lacks: fingers, and the colours of the page in light and dark.

import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { rangeOf } from "../measure.ts";
import { mark, number } from "../words.ts";
import type { Series } from "./chart.tsx";

const DARK = matchMedia("(prefers-color-scheme: dark)");

/** Of the letters beside the axis, in pixels. */
const LETTER_WIDTH = 7;
/** The least distance between the ticks of the y axis, in pixels. */
const TICKS_APART = 30;

export class Drawing {
  private readonly plot: uPlot;
  private readonly size: ResizeObserver;
  private readonly recolour = () => this.plot.redraw(false);
  /** The range of the x axis, in seconds. */
  private span: [number, number] = [0, 1];
  /** The minimum range of the y axis. */
  private height = 0;
  private isState = false;
  /** Whether the mark moves by itself, and not because a person moved it. */
  private isQuiet = false;

  /** Calls `choose` with the time, in seconds, at which a person points. */
  constructor(
    box: HTMLElement,
    private readonly choose: (seconds: number | null) => void,
  ) {
    const size = () => ({ width: box.clientWidth, height: box.clientHeight });
    const chosen = (plot: uPlot) => this.reportCursor(plot);
    const ranges: Ranges = {
      x: () => this.span,
      y: (_plot, least, most) => (this.isState ? [-0.1, 1.1] : rangeOf(least, most, this.height)),
      isState: () => this.isState,
    };
    this.plot = new uPlot({ ...appearance(box, ranges, chosen), ...size() }, [[], [], [], []], box);
    this.size = new ResizeObserver(() => this.plot.setSize(size()));
    this.size.observe(box);
    DARK.addEventListener("change", this.recolour);
    this.plot.over.addEventListener("touchstart", this.touch, { passive: true });
    this.plot.over.addEventListener("touchmove", this.touch, { passive: true });
  }

  /** Draws `series`. The mark stays at its time, wherever that is now. */
  show(
    { times, values, least = values, most = values, span, height = 0, isState = false }: Series,
    marked: number | null,
  ): void {
    this.span = span ?? [times[0] ?? 0, times.at(-1) ?? 1];
    this.height = height;
    this.isState = isState;
    this.isQuiet = true;
    this.plot.batch(() => this.plot.setData([times, values, most, least]));
    this.point(marked);
    this.isQuiet = false;
  }

  /** Moves the cursor to a time, or hides it. */
  point(seconds: number | null): void {
    const left = seconds === null ? -10 : this.plot.valToPos(seconds, "x");
    this.plot.setCursor({ left, top: 0 }, false);
  }

  remove(): void {
    DARK.removeEventListener("change", this.recolour);
    this.size.disconnect();
    this.plot.destroy();
  }

  private reportCursor({ cursor, data }: uPlot): void {
    if (this.isQuiet) return;
    const at = (cursor.left ?? -1) < 0 ? null : cursor.idx;
    this.choose(typeof at === "number" ? (data[0][at] ?? null) : null);
  }

  private readonly touch = (event: TouchEvent) => {
    const finger = event.touches[0];
    if (!finger) return;
    const { left } = this.plot.over.getBoundingClientRect();
    this.plot.setCursor({ left: finger.clientX - left, top: 0 });
  };
}

interface Ranges {
  x: () => [number, number];
  y: (plot: uPlot, least: number, most: number) => [number, number];
  /** Whether the y axis has only off and on. */
  isState: () => boolean;
}

/** A value between two gaps makes no line, so it is a dot. */
function lonely({ data }: uPlot, series: number): number[] | null {
  const values = [...(data[series] ?? [])];
  const isKnown = (at: number) => typeof values[at] === "number";
  const found = values.flatMap((_, at) =>
    isKnown(at) && !isKnown(at - 1) && !isKnown(at + 1) ? [at] : [],
  );
  return found.length > 0 ? found : null;
}

function appearance(
  box: HTMLElement,
  ranges: Ranges,
  setCursor: (plot: uPlot) => void,
): Omit<uPlot.Options, "width" | "height"> {
  const colour = (name: string) => () => getComputedStyle(box).getPropertyValue(name);
  const axis = { stroke: colour("--soft"), ticks: { show: false }, font: "12px system-ui" };
  const [steps, lines] = [uPlot.paths.stepped?.({ align: 1 }), uPlot.paths.linear?.()];
  const paths: uPlot.Series.PathBuilder = (...drawn) =>
    (ranges.isState() ? steps : lines)?.(...drawn) ?? null;
  const edge = { paths, points: { show: false } };
  return {
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { size: 9 } },
    scales: { x: { range: ranges.x }, y: { range: ranges.y } },
    axes: [
      {
        ...axis,
        grid: { show: false },
        size: 28,
        space: 72,
        values: (_plot, splits, _axis, _space, apart) =>
          splits.map((seconds) => mark(seconds * 1_000, apart * 1_000)),
      },
      {
        ...axis,
        grid: { stroke: colour("--line"), width: 1 },
        // Ticks that are so far apart fall on 0 and 1.
        space: (_plot, _axis, _least, _most, height) =>
          ranges.isState() ? height / 2 : TICKS_APART,
        values: (_plot, splits) =>
          splits.map(ranges.isState() ? (value) => (value ? "On" : "Off") : number),
        size: (_plot, texts) =>
          LETTER_WIDTH * Math.max(4, ...(texts ?? []).map((text) => text.length)) + 12,
      },
    ],
    series: [
      {},
      {
        stroke: colour("--leaf"),
        width: 2,
        paths,
        points: { show: false, filter: lonely, size: 4, fill: colour("--leaf") },
      },
      edge,
      edge,
    ],
    bands: [{ series: [2, 3], fill: colour("--haze") }],
    hooks: { setCursor: [setCursor] },
  };
}
