import assert from "node:assert/strict";
import { test } from "node:test";
import { PHOTOS } from "../../made-up/photos.ts";
import type { MadeUpWorld } from "../../made-up/world.ts";

export function manyPhotos(world: MadeUpWorld): void {
  test("in a timeline of 50,000 photos, only those near the screen exist and are fetched", async (t) => {
    const { photos } = world.node;
    const page = await world.open("#/", "phone", true);
    t.after(() => page.context().close());
    const begun = Date.now();
    await page.evaluate(() => location.assign("#/timeline/roll/"));
    await page.getByRole("button", { name: "00000.png" }).locator("img").waitFor();
    const openMs = Date.now() - begun;
    assert.equal(photos.listed, 100);
    const frames = await page.evaluate(scrollThrough);
    await page
      .getByRole("button", { name: `${PHOTOS - 1}.png` })
      .locator("img")
      .waitFor();
    const tiles = await page.locator(".grid button").count();
    const session = await page.context().newCDPSession(page);
    await session.send("HeapProfiler.collectGarbage");
    const heap = (await session.send("Runtime.getHeapUsage")).usedSize / 2 ** 20;
    const { reads, openMax } = photos;
    const [median, slow] = [frames[100], frames[190]];
    t.diagnostic(JSON.stringify({ openMs, median, slow, tiles, reads, openMax, heap }));
    assert.ok(tiles < 60 && heap < 64, `${tiles} tiles, ${heap} MiB`);
    // The 200 screens have 6,000 tiles. The server hears late of a request that was cancelled.
    assert.ok(reads < 600 && openMax <= 6, `${reads} reads, ${openMax} at once`);
    await page.getByLabel("Go to a year").selectOption("2020");
    await page.getByRole("heading", { name: "December 31, 2020" }).waitFor();
    await page.getByLabel("Go to a month").selectOption({ label: "Jul" });
    await page.getByRole("heading", { name: "July 31, 2020" }).waitFor();
    await page.getByRole("button", { name: "Select", exact: true }).click();
    await page.getByRole("button", { name: "Select all", exact: true }).click();
    await page.getByText("50,000 selected").waitFor();
    // In so low a window, the picker would cover what stands above the grid.
    await page.setViewportSize({ width: 390, height: 320 });
    await page.evaluate(() => window.scrollTo(0, 0));
    await page.getByLabel("Go to a month").waitFor({ state: "detached" });
  });
}

/** Runs in the page. Gives the milliseconds of 200 frames, the shortest first. */
async function scrollThrough(): Promise<number[]> {
  const frames = [];
  for (let step = 1; step <= 200; step += 1) {
    const begun = performance.now();
    window.scrollTo(0, (document.body.scrollHeight * step) / 200);
    await new Promise(requestAnimationFrame);
    frames.push(Math.round(performance.now() - begun));
  }
  return frames.sort((one, other) => one - other);
}
