import type { RefObject } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { type Day, noonOf } from "../../capsules/timeline.ts";

const monthFormat = new Intl.DateTimeFormat(undefined, { month: "short" });

/** The picker floats within this distance of the bottom of the window, also above a selection bar. */
const REACH_PIXELS = 240;

const yearOf = (day: Day) => day.date.slice(0, 4);
const monthOf = (day: Day) => day.date.slice(0, 7);

interface Props {
  days: Day[];
  /** The position of the first tile on the screen. */
  at: number;
  scrollTo: (day: Day) => void;
}

/** Floats above the grid, says where it is, and goes to another year or month. */
export function Jump({ days, at, scrollTo }: Props) {
  const months = useMemo(() => firstOfEach(days, monthOf), [days]);
  // A month may begin in the middle of a row, or too low to reach the top of the screen.
  const [chosen, setChosen] = useState<{ day: Day; scrollY: number } | null>(null);
  const current =
    chosen?.scrollY === window.scrollY ? chosen.day : months.findLast(({ first }) => first <= at);
  if (current === undefined || months.length < 2) return null;
  const jump = (period: string) => {
    const day = months.find(({ date }) => date.startsWith(period));
    if (day === undefined) return;
    scrollTo(day);
    setChosen({ day, scrollY: window.scrollY });
  };
  return (
    <div class="jump">
      <select
        aria-label="Go to a month"
        value={monthOf(current)}
        onChange={(event) => jump(event.currentTarget.value)}
      >
        {months
          .filter((day) => yearOf(day) === yearOf(current))
          .map((day) => (
            <option key={day.date} value={monthOf(day)}>
              {monthFormat.format(noonOf(day))}
            </option>
          ))}
      </select>
      <select
        aria-label="Go to a year"
        value={yearOf(current)}
        onChange={(event) => jump(event.currentTarget.value)}
      >
        {firstOfEach(months, yearOf).map((day) => (
          <option key={day.date}>{yearOf(day)}</option>
        ))}
      </select>
    </div>
  );
}

/** Whether the picker would lie on the grid, and not on the text above it. */
export function useIsUnderJump(grid: RefObject<HTMLElement | null>): boolean {
  const [isSo, setSo] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver(
      (changes) => setSo(changes.at(-1)?.isIntersecting === true),
      { rootMargin: `0px 0px -${REACH_PIXELS}px` },
    );
    if (grid.current) observer.observe(grid.current);
    return () => observer.disconnect();
  }, []);
  return isSo;
}

function firstOfEach(days: Day[], periodOf: (day: Day) => string): Day[] {
  return days.filter((day, at) => {
    const previous = days[at - 1];
    return previous === undefined || periodOf(previous) !== periodOf(day);
  });
}
