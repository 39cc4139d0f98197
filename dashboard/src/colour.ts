// Words for the colours of LEDs: not everybody sees them.

const COLOUR = /^#([0-9a-f]{2})([0-9a-f]{2})([0-9a-f]{2})$/i;
/** An LED below this is as good as off. */
const DARK_MAX = 8;
/** Below this share of colour, light is white. */
const GREY_MAX = 0.25;

/** Where each colour ends on the wheel, in degrees. */
const WHEEL: [end: number, word: string][] = [
  [15, "red"],
  [45, "orange"],
  [70, "yellow"],
  [160, "green"],
  [200, "turquoise"],
  [255, "blue"],
  [290, "violet"],
  [345, "pink"],
  [360, "red"],
];

/** An LED shines, where the same colour on a screen may look black: this is the least of its brightest part. */
const BRIGHT_MIN = 160;

type Parts = [red: number, green: number, blue: number];

function partsOf(colour: string): Parts | null {
  const found = COLOUR.exec(colour);
  return found && (found.slice(1).map((part) => Number.parseInt(part, 16)) as Parts);
}

/** The screen colour for an LED. Null if it is off, or if the text is not a colour. */
export function lightOf(colour: string): string | null {
  const parts = partsOf(colour) ?? [0, 0, 0];
  const most = Math.max(...parts);
  if (most < DARK_MAX) return null;
  const factor = Math.max(1, BRIGHT_MIN / most);
  return `rgb(${parts.map((part) => Math.round(part * factor)).join(" ")})`;
}

/** The name of the colour, or null if the text is not a colour. */
export function colourWord(colour: string): string | null {
  const parts = partsOf(colour);
  if (!parts) return null;
  const [red, green, blue] = parts;
  const most = Math.max(red, green, blue);
  const spread = most - Math.min(red, green, blue);
  if (most < DARK_MAX) return "off";
  if (spread / most < GREY_MAX) return "white";
  const sixth =
    most === red
      ? (green - blue) / spread
      : most === green
        ? 2 + (blue - red) / spread
        : 4 + (red - green) / spread;
  const degrees = (sixth * 60 + 360) % 360;
  return WHEEL.find(([end]) => degrees < end)?.[1] ?? "red";
}
