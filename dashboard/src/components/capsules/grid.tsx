import type { ComponentChildren, RefObject } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { type Layout, layOut, rowAt } from "../../capsules/grid.ts";
import { nameIn } from "../../capsules/path.ts";
import { isGuessed, type Photo } from "../../capsules/photo.ts";
import type { Selection } from "../../capsules/selection.ts";
import { number, plain } from "../../words.ts";
import { Thumbnail } from "./thumbnail.tsx";

/** Rows exist so far beyond the screen, so that Tab finds the next one. */
const BEYOND_PIXELS = 400;
/** The grid is drawn again after so much scrolling. */
const STEP_PIXELS = 100;

const day = new Intl.DateTimeFormat(undefined, {
  weekday: "short",
  day: "numeric",
  month: "long",
  year: "numeric",
});
const month = new Intl.DateTimeFormat(undefined, { month: "long", year: "numeric" });

interface Props {
  photos: Photo[];
  /** The grid scrolls to this photo, and gives it the focus. */
  focus: { at: number } | null;
  open: (photo: Photo) => void;
  /** While there is one, a tap selects. */
  selection: Selection | null;
  /** Stands in the row above the photos. */
  children: ComponentChildren;
}

/** Photos by day. Only the rows near the screen exist. */
export function Grid({ photos, focus, open, selection, children }: Props) {
  const grid = useRef<HTMLDivElement>(null);
  const { width, from, to } = useWindow(grid);
  const layout = useMemo(() => layOut(width > 0 ? photos : [], width), [photos, width]);
  const { rows, side, height } = layout;
  const wanted = useRef<number | null>(null);
  const scrollTo = (top: number) =>
    window.scrollBy(0, (grid.current?.getBoundingClientRect().top ?? 0) + top);
  const tile = (at: number | null) => grid.current?.querySelector<HTMLElement>(`[data-at="${at}"]`);
  useLayoutEffect(() => {
    wanted.current = focus?.at ?? null;
    const row = focus && rows[rowAt(rows, "first", focus.at)];
    if (row && !tile(focus.at)) scrollTo(row.top - window.innerHeight / 3);
  }, [focus]);
  // After a jump, the tile comes with a later drawing.
  useLayoutEffect(() => {
    const found = tile(wanted.current);
    if (!found) return;
    wanted.current = null;
    found.focus();
  });
  return (
    <>
      <div class="strip">
        <Months photos={photos} layout={layout} scrollTo={scrollTo} />
        {children}
      </div>
      <div ref={grid} class="grid" style={{ height: `${height}px`, "--side": `${side}px` }}>
        {rows.slice(rowAt(rows, "top", from), rowAt(rows, "top", to) + 1).map((row) => (
          <div key={row.top} style={{ top: `${row.top}px` }}>
            {row.dayEnd !== null && (
              <Day photos={photos.slice(row.first, row.dayEnd)} selection={selection} />
            )}
            {photos.slice(row.first, row.end).map((photo, column) => (
              <button
                key={photo.path}
                type="button"
                data-at={row.first + column}
                aria-pressed={selection?.paths.has(photo.path)}
                onClick={(event) =>
                  selection ? selection.toggle(photos, row.first + column, event) : open(photo)
                }
              >
                <span class="unseen">{plain(nameIn(photo.path))}</span>
                <Thumbnail picture={photo} />
                <Badge photo={photo} />
              </button>
            ))}
          </div>
        ))}
      </div>
    </>
  );
}

function Day({ photos, selection }: Pick<Props, "photos" | "selection">) {
  const words = day.format(photos[0]?.ms);
  const guessed = photos.filter(isGuessed).length;
  return (
    <div class="day">
      {selection && (
        <input
          type="checkbox"
          aria-label={`Select all of ${words}`}
          checked={photos.every(({ path }) => selection.paths.has(path))}
          onChange={(event) => selection.set(photos, event.currentTarget.checked)}
        />
      )}
      <h2>{words}</h2>
      {guessed > 0 && <small>{guessed < photos.length ? number(guessed) : "date"} guessed</small>}
    </div>
  );
}

function Badge({ photo: { kind, motion } }: { photo: Photo }) {
  if (motion) return <span class="badge">Live</span>;
  if (kind === "picture") return null;
  return <span class="badge">{kind === "raw" ? "RAW" : "Video"}</span>;
}

/** The width of `element`, and its part that is on the screen or near it. */
function useWindow(element: RefObject<HTMLElement | null>) {
  const [seen, setSeen] = useState({ width: 0, from: 0, to: 0 });
  useLayoutEffect(() => {
    const measure = () => {
      if (element.current === null) return;
      const { width, top } = element.current.getBoundingClientRect();
      const from = Math.round(-top / STEP_PIXELS) * STEP_PIXELS - BEYOND_PIXELS;
      const to = from + window.innerHeight + 2 * BEYOND_PIXELS;
      setSeen((last) =>
        last.width === width && last.from === from && last.to === to ? last : { width, from, to },
      );
    };
    measure();
    // The content above the grid changes in height, like the list of uploads.
    const observer = new ResizeObserver(() => requestAnimationFrame(measure));
    observer.observe(document.body);
    const stop = new AbortController();
    for (const type of ["scroll", "resize"]) window.addEventListener(type, measure, stop);
    return () => {
      observer.disconnect();
      stop.abort();
    };
  }, []);
  return seen;
}

function Months(props: { photos: Photo[]; layout: Layout; scrollTo: (top: number) => void }) {
  const { photos, layout, scrollTo } = props;
  const options = useMemo(() => {
    let begin = Number.POSITIVE_INFINITY;
    return layout.rows.flatMap(({ first, top }) => {
      const ms = photos[first]?.ms ?? begin;
      if (ms >= begin) return [];
      begin = new Date(new Date(ms).setHours(0, 0, 0, 0)).setDate(1);
      return (
        <option key={top} value={top}>
          {month.format(ms)}
        </option>
      );
    });
  }, [layout]);
  if (options.length < 3) return null;
  return (
    <select
      class="months"
      aria-label="Go to a month"
      onChange={({ currentTarget }) => scrollTo(Number(currentTarget.value))}
      onBlur={({ currentTarget }) => {
        currentTarget.selectedIndex = 0;
      }}
    >
      <option value={0}>Month</option>
      {options}
    </select>
  );
}
