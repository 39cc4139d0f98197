// The last day on the card of a sensor. Only cards in sight ask for it, one after the other.

import { useEffect, useRef, useState } from "preact/hooks";
import { DAY, pastOf, type Span } from "../history.ts";
import { glance, scaleOf } from "../measure.ts";
import { token } from "../session.ts";
import { SIDE, type Sparkline, sparklineOf } from "../sparkline.ts";
import { plain } from "../words.ts";

const SPAN: Span = { ...DAY, step: 15 * 60 };
const FRESH_MS = 5 * 60_000;
const POLL_EVERY_MS = 30_000;
const CACHED_MAX = 500;

const cache = new Map<string, { line: Sparkline | null; askedMs: number }>();
token.watch(() => cache.clear());
let queue = Promise.resolve();

async function refresh(series: string): Promise<void> {
  const last = cache.get(series);
  if (last !== undefined && Date.now() - last.askedMs < FRESH_MS) return;
  // The sensor's own page explains why there is no history.
  const line = await pastOf(series, SPAN).then(
    (past) => sparklineOf(past, past.span),
    () => last?.line ?? null,
  );
  cache.set(series, { line, askedMs: Date.now() });
  const [oldest] = cache.keys();
  if (cache.size > CACHED_MAX && oldest !== undefined) cache.delete(oldest);
}

export function LastDay({ series }: { series: string }) {
  const box = useRef<SVGSVGElement>(null);
  const [line, setLine] = useState(cache.get(series)?.line ?? null);
  useEffect(() => {
    let isVisible = false;
    const poll = () => {
      queue = queue.then(async () => {
        if (!isVisible || document.visibilityState !== "visible") return;
        await refresh(series);
        setLine(cache.get(series)?.line ?? null);
      });
    };
    const observer = new IntersectionObserver((entries) => {
      isVisible = entries.at(-1)?.isIntersecting ?? false;
      poll();
    });
    if (box.current) observer.observe(box.current);
    const clock = setInterval(poll, POLL_EVERY_MS);
    document.addEventListener("visibilitychange", poll);
    return () => {
      isVisible = false;
      observer.disconnect();
      clearInterval(clock);
      document.removeEventListener("visibilitychange", poll);
    };
  }, [series]);
  return (
    <svg
      ref={box}
      class="last-day"
      viewBox={`0 0 ${SIDE} ${SIDE}`}
      preserveAspectRatio="none"
      role="img"
      aria-hidden={line === null}
      aria-label={line === null ? "" : wordsOf(line)}
    >
      <line x1={0} y1={SIDE} x2={SIDE} y2={SIDE} />
      {line && <path d={line.path} />}
    </svg>
  );
}

function wordsOf({ least, most, unit: measured }: Sparkline): string {
  const { unit, size } = scaleOf(measured, Math.max(most, -least));
  return `Last day: ${glance(least / size)} to ${glance(most / size)} ${plain(unit)}`.trim();
}
