// Photos of hills under a sun, which a browser draws.

import type { Browser } from "playwright-core";

/** The hues of sky and land. */
const HUES: [number, number][] = [
  [205, 120],
  [25, 280],
  [195, 40],
  [235, 220],
  [210, 90],
  [345, 15],
  [185, 170],
  [45, 75],
  [215, 200],
];

/** One JPEG for each pair of hues. */
export async function landscapes(browser: Browser): Promise<Buffer[]> {
  const page = await browser.newPage({ viewport: { width: 800, height: 600 } });
  const photos: Buffer[] = [];
  for (const [at, [sky, land]] of HUES.entries()) {
    await page.setContent(`<body style="margin: 0">${drawing(at, sky, land)}`);
    photos.push(await page.screenshot({ type: "jpeg", quality: 92 }));
  }
  await page.close();
  return photos;
}

function drawing(at: number, sky: number, land: number): string {
  const hills = [0, 1, 2].map((row) => {
    const y = (x: number) => 320 + 90 * row + 45 * Math.sin(x / (150 - 20 * row) + 2 * (at + row));
    const ridge = Array.from({ length: 81 }, (_, step) => `${10 * step},${y(10 * step)}`);
    const colour = `hsl(${land} 38% ${58 - 14 * row}%)`;
    return `<polygon points="0,600 ${ridge.join(" ")} 800,600" fill="${colour}"/>`;
  });
  return `<svg width="800" height="600" style="display: block; background: hsl(${sky} 70% 78%)">
    <circle cx="${220 + ((at * 137) % 360)}" cy="${130 + ((at * 53) % 110)}" r="52" fill="#fff6d5"/>
    ${hills.join("")}</svg>`;
}
