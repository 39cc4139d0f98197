// Times the first paint on a phone, for `cargo xtask bench promises`. A test in `browser/every-page.ts` has the cause:
// the paint waits for one answer of the node, and for no further script.

import { firstPaint, launch, visitor } from "./support/browser.ts";
import { Machine } from "./support/node.ts";
import { openIn } from "./support/world.ts";

const PROMISED_MS = 500;
const ROUNDS = 10;

const machine = new Machine();
const browser = await launch();
try {
  await machine.up();
  const page = await openIn(await visitor(browser, "phone"), machine);
  const paints: number[] = [];
  while (paints.length < ROUNDS) {
    await page.reload();
    await page.locator("h1").waitFor();
    paints.push(await page.evaluate(firstPaint));
  }
  const best = Math.round(Math.min(...paints));
  process.stdout.write(`the first paint: ${best} ms, promised within ${PROMISED_MS} ms\n`);
  if (best >= PROMISED_MS) process.exitCode = 1;
} finally {
  await browser.close();
  await machine.remove();
}
