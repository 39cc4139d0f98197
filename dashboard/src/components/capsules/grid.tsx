import type { RefObject } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { layOut, rowAt } from "../../capsules/grid.ts";
import { nameIn } from "../../capsules/path.ts";
import type { Photo } from "../../capsules/photo.ts";
import type { Picking } from "../../capsules/picking.ts";
import {
  type Day,
  noonOf,
  positionsIn,
  type Span,
  type Timeline,
} from "../../capsules/timeline.ts";
import { number, plain } from "../../words.ts";
import { Jump, useIsUnderJump } from "./jump.tsx";
import { Thumbnail } from "./thumbnail.tsx";

/** Rows exist so far beyond the screen, so that Tab finds the next one. */
const BEYOND_PIXELS = 400;
/** The grid is drawn again after so much scrolling. */
const STEP_PIXELS = 100;
/** A narrower day has a short date. */
const LONG_DATE_PIXELS = 300;

const dayFormat = new Intl.DateTimeFormat(undefined, {
  weekday: "short",
  day: "numeric",
  month: "long",
  year: "numeric",
});
const shortDayFormat = new Intl.DateTimeFormat(undefined, { dateStyle: "medium" });

interface Props {
  timeline: Timeline;
  /** Reports the tiles that are on the screen or near it. */
  onScroll: (span: Span) => void;
  /** The grid scrolls to this photo, and gives it the focus. */
  focus: { at: number } | null;
  open: (photo: Photo) => void;
  /** While there is one, a tap selects. */
  picking: Picking | null;
}

/** Photos by day. Only the rows near the screen exist. */
export function Grid({ timeline, onScroll, focus, open, picking }: Props) {
  const grid = useRef<HTMLDivElement>(null);
  const { width, from, to } = useWindow(grid);
  const isUnderJump = useIsUnderJump(grid);
  const layout = useMemo(
    () => layOut(width > 0 ? timeline.days : [], width),
    [timeline.days, width],
  );
  const { rows, tileHeight, height } = layout;
  const near = rows.slice(rowAt(rows, "top", from), rowAt(rows, "top", to) + 1);
  const first = near[0]?.first ?? 0;
  const end = near.at(-1)?.end ?? 0;
  useLayoutEffect(() => {
    if (end > 0) onScroll({ first, end });
  }, [first, end]);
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
  const tilesIn = (span: Span) =>
    positionsIn(span).map((at) => {
      const photo = timeline.photos.get(at);
      if (!photo) return <span key={at} class="thumbnail" />;
      return (
        <button
          key={photo.path}
          type="button"
          data-at={at}
          aria-pressed={picking?.has(at)}
          onClick={(event) => (picking ? picking.toggle(at, event) : open(photo))}
        >
          <span class="unseen">{plain(nameIn(photo.path))}</span>
          <Thumbnail picture={photo} />
          <Badge photo={photo} />
        </button>
      );
    });
  return (
    <>
      {height > window.innerHeight && isUnderJump && (
        <Jump
          days={timeline.days}
          at={rows[rowAt(rows, "top", from + BEYOND_PIXELS + STEP_PIXELS)]?.first ?? 0}
          scrollTo={(day) => scrollTo(rows[rowAt(rows, "first", day.first)]?.top ?? 0)}
        />
      )}
      <div
        ref={grid}
        class="grid"
        style={{ height: `${height}px`, "--tile-height": `${tileHeight}px` }}
      >
        {near.map((row) => (
          <div key={row.top} style={{ top: `${row.top}px`, "--tile-width": `${row.tileWidth}px` }}>
            {row.days.length === 0 && <div>{tilesIn(row)}</div>}
            {row.days.map((day) => (
              <div key={day.date} class="dated">
                <Heading
                  day={day}
                  width={row.days.length === 1 ? width : (day.end - day.first) * row.tileWidth}
                  timeline={timeline}
                  picking={picking}
                />
                {tilesIn({ first: day.first, end: Math.min(day.end, row.end) })}
              </div>
            ))}
          </div>
        ))}
      </div>
    </>
  );
}

interface HeadingProps extends Pick<Props, "timeline" | "picking"> {
  day: Day;
  width: number;
}

function Heading({ day, width, timeline, picking }: HeadingProps) {
  const words = dayFormat.format(noonOf(day));
  const guessed = timeline.guessed[day.date] ?? 0;
  return (
    <div class="day">
      {picking && (
        <input
          type="checkbox"
          aria-label={`Select all of ${words}`}
          checked={positionsIn(day).every(picking.has)}
          onChange={(event) => picking.set(day, event.currentTarget.checked)}
        />
      )}
      <h2 aria-label={words}>
        {width < LONG_DATE_PIXELS ? shortDayFormat.format(noonOf(day)) : words}
      </h2>
      {guessed > 0 && (
        <small>{guessed < day.end - day.first ? number(guessed) : "date"} guessed</small>
      )}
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
