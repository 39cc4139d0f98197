// The times of day in a rule: `18:30`, `sunrise` or `sunset-30m`.

export interface TimeParts {
  /** Empty for a time on the clock. */
  sun: string;
  /** The offset from the sun, or the time as a browser's field needs it. */
  rest: string;
}

/** The node also accepts `6:30` and `Sunset - 30m`, and stores them as written. */
export function timeParts(time: string): TimeParts {
  const text = time.toLowerCase().replaceAll(" ", "");
  const sun = /^sun(rise|set)/.exec(text)?.[0];
  if (sun !== undefined) return { sun, rest: text.slice(sun.length) };
  return { sun: "", rest: text.replace(/\d+/g, (digits) => digits.padStart(2, "0")) };
}
