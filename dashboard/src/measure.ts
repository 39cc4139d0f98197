// Measured values as people say them: `12.9 kΩ`, `3.2 days`, `Gas resistance`.

/** Larger units, the largest first, and how many of the small one are in each. */
const LARGER: Record<string, [unit: string, size: number][]> = {
  s: [
    ["days", 86_400],
    ["h", 3_600],
    ["min", 60],
  ],
  B: [
    ["GiB", 2 ** 30],
    ["MiB", 2 ** 20],
    ["KiB", 2 ** 10],
  ],
  Pa: [["hPa", 100]],
  Ω: [
    ["MΩ", 1e6],
    ["kΩ", 1e3],
  ],
};

export interface Scale {
  unit: string;
  /** How many of the measured unit are one of this unit. */
  size: number;
}

/** The unit in which values up to `largest` are short numbers. Of a larger unit there are two or more. */
export function scaleOf(unit: string, largest: number): Scale {
  const larger = Object.hasOwn(LARGER, unit) ? LARGER[unit] : undefined;
  const found = larger?.find(([, size]) => Math.abs(largest) >= 2 * size);
  return found ? { unit: found[0], size: found[1] } : { unit, size: 1 };
}

/** The smallest noticeable difference, in each unit. */
const NOTICEABLE: Record<string, number> = {
  "°C": 0.5,
  "°F": 1,
  K: 0.5,
  "%": 1,
  Pa: 100,
  hPa: 1,
  mbar: 1,
  kPa: 0.1,
  bar: 0.001,
};
/** The same where the unit says nothing, as a share of the value. */
const NOTICEABLE_SHARE = 0.01;

/** The smallest noticeable difference between values up to `largest`. */
export function leastNoticeable(unit: string, largest: number): number {
  const known = Object.hasOwn(NOTICEABLE, unit) ? NOTICEABLE[unit] : undefined;
  return known ?? Math.abs(largest) * NOTICEABLE_SHARE;
}

/** The values that an axis shows: at least `height` of them, from zero where zero is near, with some air. */
export function rangeOf(least: number, most: number, height: number): [number, number] {
  const missing = Math.max(0, height - (most - least));
  const [low, high] = [least - missing / 2, most + missing / 2];
  const span = high - low || 1;
  const air = span / 10;
  return least >= 0 && least <= span ? [0, Math.max(most, span) + air] : [low - air, high + air];
}

const SMALL = new Intl.NumberFormat(undefined, { maximumSignificantDigits: 2 });
const MIDDLE = new Intl.NumberFormat(undefined, { maximumFractionDigits: 1 });
const LARGE = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 });
const EXTREME = new Intl.NumberFormat(undefined, {
  notation: "scientific",
  maximumFractionDigits: 2,
});

/** As many digits as a glance takes in. */
export function glance(value: number): string {
  const size = Math.abs(value);
  if (size !== 0 && (size < 1e-4 || size >= 1e9)) return signed(EXTREME.format(value));
  return signed((size < 1 ? SMALL : size < 1_000 ? MIDDLE : LARGE).format(value));
}

/** A hyphen before a number is easily overlooked. */
function signed(text: string): string {
  return text.replace(/^-/, "−");
}

const SHORT: Record<string, string> = {
  co2: "CO₂",
  cpu: "CPU",
  gps: "GPS",
  iaq: "IAQ",
  led: "LED",
  uv: "UV",
};

/** The name of a series, such as `gas-resistance`, in words. */
export function nameWords(name: string): string {
  const words = name.split(/[-_]+/).filter((word) => word !== "");
  const text = words.map((word) => (Object.hasOwn(SHORT, word) ? SHORT[word] : word)).join(" ");
  return text === "" ? name : text.charAt(0).toUpperCase() + text.slice(1);
}
