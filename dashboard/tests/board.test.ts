// Sensors and devices of a real node, whose board is simulated.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Locator, Page } from "playwright-core";
import { FIRST_READING, givePlugins } from "./support/board.ts";
import { complaints, launch, SIZES, type Size, visitor } from "./support/browser.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { navigate } from "./support/navigation.ts";
import { Machine } from "./support/node.ts";
import { HARMLESS, HOSTILE, openIn } from "./support/world.ts";

/** Counts its polls, and writes markup wherever a plugin can write. */
const OWN = `
from althing.plugin import Reading, log

HOSTILE = ${JSON.stringify(HOSTILE)}
polls = 0
log.warn(HOSTILE)

def poll() -> list[Reading]:
    global polls
    polls += 1
    return [Reading("polls", polls), Reading.uncertain("markup", 1.0, "<b>°C</b>", HOSTILE)]
`;
const home = new Machine([
  ...["--board", "simulated"],
  ...["--set", "polling.interval_seconds=1"],
  ...["--set", 'node.labels={name="kitchen"}'],
]);
/** A machine without a board, which has the readings as well. */
const other = new Machine();
const TEMPERATURE = "kitchen/bme680/temperature";
const NUMBER = /\d °C/;
const LAPTOP = { width: 1366, height: 768 };

let browser: Browser;

before(async () => {
  browser = await launch();
  await givePlugins(home, { own: OWN });
  await home.up();
  await other.join(home);
  const page = await open("#/sensors", "desktop");
  for (const words of [NUMBER, "CPU temperature"])
    await page.getByText(words).first().waitFor(FIRST_READING);
  await page.context().close();
});
after(async () => {
  await browser.close();
  await Promise.all([home.remove(), other.remove()]);
});

async function open(hash: string, size: Size, machine = home): Promise<Page> {
  return openIn(await visitor(browser, size), machine, hash);
}

/** Does the same on a page for each size of a screen, at once. */
async function onEach(hash: string, look: (page: Page) => Promise<void>): Promise<void> {
  const lookAt = async (size: Size) => {
    const page = await open(hash, size);
    await look(page);
    await page.context().close();
  };
  await Promise.all((Object.keys(SIZES) as Size[]).map(lookAt));
}

/** The card of a series; its link has the address of the page of the series. */
function cardOf(page: Page, series: string): Locator {
  return page.locator(".sensor", { has: page.locator(`a[href="#/sensors/${series}"]`) });
}

test("each page is whole, fits, and can be read out", () =>
  onEach("#/", async (page) => {
    for (const [hash, words] of [
      ["#/", "All sensors"],
      ["#/sensors", "CPU temperature"],
      [`#/sensors/${TEMPERATURE}`, "As a table"],
      ["#/devices", "Make it fail"],
    ] as const) {
      await page.evaluate((to) => location.assign(to), hash);
      await page.getByText(words).first().waitFor();
      await checkWidth(page, hash);
      await checkAccess(page, hash);
    }
  }));

test("two machines fit the screen of a laptop", async () => {
  const page = await open("#/", "desktop");
  await page.setViewportSize(LAPTOP);
  await page.getByText("All sensors").waitFor();
  await page.getByRole("link", { name: /leads/ }).click();
  await page.getByText("No backup has been made yet").waitFor();
  await page.getByText(/^There is room for .* of further files/).waitFor();
  const bottom = await page
    .locator(".keeping")
    .evaluate((all) => all.getBoundingClientRect().bottom);
  assert.ok(bottom <= LAPTOP.height, `it ends at ${bottom} px`);
  await page.context().close();
});

test("values change as they are measured", () =>
  onEach("#/sensors", async (page) => {
    const value = cardOf(page, "kitchen/own/polls").locator(".value");
    const before = Number(await value.innerText());
    await page.waitForFunction(([value, before]) => Number(value?.textContent) > before + 1, [
      await value.elementHandle(),
      before,
    ] as const);
  }));

test("a device that is unplugged gives no number until it is mended", async () => {
  const board = await open("#/devices", "phone");
  const device = board.locator(".devices li", { hasText: "bme680" });
  const press = (name: string) => device.getByRole("button", { name }).click();
  const pages = [await open("#/sensors", "phone"), await open("#/sensors", "desktop")];
  const cards = pages.map((page) => cardOf(page, TEMPERATURE));
  const wait = (text: RegExp) => Promise.all(cards.map((card) => card.getByText(text).waitFor()));
  await wait(NUMBER);
  await wait(/^simulated$/);
  await press("Make it fail");
  await wait(/^Failing since .*\d.*: ./);
  for (const card of cards) assert.doesNotMatch(await card.innerText(), NUMBER);
  await press("Fix it");
  await wait(NUMBER);
  await Promise.all([board, ...pages].map((page) => page.context().close()));
});

test("markup from a plugin is text", () =>
  onEach("#/sensors", async (page) => {
    const check = async (hash: string, ...texts: string[]) => {
      await page.evaluate((to) => location.assign(to), hash);
      for (const text of texts) await page.getByText(text).first().waitFor();
      assert.equal(await page.locator("#page img:not(.screen), #page script").count(), 0, hash);
      await checkWidth(page, hash);
    };
    // The node itself replaces what would turn a line around.
    const reason = `Uncertain: ${HOSTILE.slice(0, -1)}`;
    await check("#/sensors", "<b>°C</b>", reason);
    await check("#/sensors/kitchen/own/markup", "<b>°C</b>", reason);
    await check("#/devices", "Activity and log");
    await page.locator(".plugins > li", { hasText: "own" }).locator("summary").click();
    await check("#/devices", HARMLESS);
    await page.getByRole("link", { name: "Open the page of dashboard" }).click();
    const frame = page.frameLocator("iframe");
    await frame.getByText("<img src=x").first().waitFor();
    assert.equal(await frame.locator("img, script").count(), 0);
    assert.equal(await page.evaluate("window.hacked"), undefined);
  }));

test("the board shows its LEDs and its display", async () => {
  const page = await open("#/devices", "phone");
  await page.locator(".leds", { hasText: /green|yellow|orange|red|blue/ }).waitFor();
  const screen = page.getByRole("img", { name: "display" });
  await screen.waitFor();
  assert.equal(await screen.evaluate((img: HTMLImageElement) => img.naturalWidth), 128);
  await page.context().close();
});

test("a sensor that warms up has no value yet, and a star moves a sensor", async () => {
  const page = await open("#/", "desktop");
  const air = cardOf(page, "kitchen/bme680/iaq");
  await air.getByText("No value yet: the sensor warms up").waitFor();
  await navigate(page, "Devices", "Sensors");
  await air.getByRole("button", { name: "on the home page", pressed: true }).click();
  await air.getByRole("button", { name: "on the home page", pressed: false }).waitFor();
  await navigate(page, "Home");
  await cardOf(page, "kitchen/pi-monitor/cpu-temperature").waitFor();
  assert.equal(await air.count(), 0);
  await page.context().close();
});

/** The lines of a chart's table, the newest first. */
function linesOf(page: Page): Locator {
  return page.locator("tbody tr");
}

test("a chart outlives its machine, shows the gap, and goes on", async () => {
  const hash = `#/sensors/${TEMPERATURE}`;
  const pages = [await open(hash, "phone"), await open(hash, "desktop")];
  const elsewhere = await open(hash, "desktop", other);
  for (const page of [...pages, elsewhere]) {
    await page.getByRole("button", { name: "Hour", pressed: true }).waitFor();
    await page.getByText("As a table").click();
    await linesOf(page).nth(2).waitFor();
  }
  // Into the newest line, more values may go.
  const [, ...lines] = await linesOf(pages[0] as Page).allInnerTexts();

  await home.kill();
  await Promise.all(pages.map((page) => page.getByText("What you see is from").waitFor()));
  const gap = (page: Page) => linesOf(page).filter({ hasText: "unknown" }).first();
  await gap(elsewhere).waitFor();
  await elsewhere.getByText(/^No readings since .*\d/).waitFor();
  const there = await linesOf(elsewhere).allInnerTexts();
  assert.deepEqual(there.slice(-lines.length), lines, "the other machine has the same chart");

  await home.up();
  for (const page of [...pages, elsewhere]) {
    await gap(page).waitFor();
    await linesOf(page).first().getByText(NUMBER).first().waitFor();
    await page.context().close();
  }
});

test("no page asked anybody but its node, or for what is not there, or broke its policy", () => {
  assert.deepEqual(complaints, []);
});
