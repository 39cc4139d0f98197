// How fast jobs end, and whether a list changes faster than a person reads.

const WINDOW_MS = 30_000;
const SPAN_MS_MIN = 3_000;
const NEW_ROWS_MAX = 8;

export interface Mark {
  count: number;
  atMs: number;
}

/** The recent marks, and `mark`. A retry lowers the count, so higher marks no longer count. */
export function withMark(marks: Mark[], mark: Mark): Mark[] {
  const counts = ({ count, atMs }: Mark) => count <= mark.count && mark.atMs - atMs <= WINDOW_MS;
  return [...marks.filter(counts), mark];
}

export function perSecond(marks: Mark[]): number | null {
  const [first, last] = [marks[0], marks.at(-1)];
  if (!first || !last || last.atMs - first.atMs < SPAN_MS_MIN) return null;
  const grown = last.count - first.count;
  // One job says nothing about a rate.
  return grown < 2 ? null : (1_000 * grown) / (last.atMs - first.atMs);
}

export function isRush(before: { id: number }[], after: { id: number }[]): boolean {
  const known = new Set(before.map(({ id }) => id));
  return after.filter(({ id }) => !known.has(id)).length > NEW_ROWS_MAX;
}
