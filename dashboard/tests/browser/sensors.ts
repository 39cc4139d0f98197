import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page } from "playwright-core";
import { TEMPERATURE } from "../made-up/home.ts";
import type { MadeUpWorld } from "../made-up/world.ts";
import { SIZES, type Size, textOf } from "../support/browser.ts";
import { checkAccess, checkWidth } from "../support/checks.ts";
import { navigate } from "../support/navigation.ts";
import { HARMLESS, HOSTILE } from "../support/world.ts";

/** Each page, and words that are there once it is complete. */
const PAGES: [hash: string, words: string][] = [
  ["#/", "All sensors"],
  ["#/sensors", "Gas resistance"],
  [`#/sensors/${TEMPERATURE}`, "As a table"],
  ["#/devices", "Make it fail"],
  ["#/devices/dashboard", "dashboard"],
];
const HUMIDITY = "kitchen/bme680/humidity";

/** The card of a sensor. */
function cardOf(page: Page, name: string) {
  return page.locator(".sensor", { hasText: name }).first();
}

export function sensors({ node, open }: MadeUpWorld): void {
  for (const size of Object.keys(SIZES) as Size[]) {
    describe(`sensors on a ${size}`, () => {
      test("each page is whole, fits, and can be read out", async () => {
        const page = await open("#/", size);
        for (const [hash, words] of PAGES) {
          await page.evaluate((to) => location.assign(to), hash);
          await page.getByText(words).first().waitFor();
          await checkWidth(page, hash);
          await checkAccess(page, hash);
        }
        await page.context().close();
      });

      test("values change as they are measured", async () => {
        node.home.keys.set("/page/sensors", JSON.stringify([TEMPERATURE]));
        const pages = await Promise.all(
          ["#/", "#/sensors", `#/sensors/${TEMPERATURE}`].map((hash) => open(hash, size)),
        );
        for (const [value, shown] of [
          [19.04, "19"],
          [-3.26, "−3.3"],
        ] as const) {
          await Promise.all(pages.map((page) => page.locator(".value").first().waitFor()));
          node.measure(TEMPERATURE, { value });
          const words = new RegExp(`^${shown} °C$`);
          await Promise.all(
            pages.map((page) => page.locator(".value").getByText(words).first().waitFor()),
          );
        }
        await Promise.all(pages.map((page) => page.context().close()));
        node.home.keys.clear();
      });

      test("markup from a sensor is text", async () => {
        const name = `x-${HOSTILE}`;
        const series = `kitchen/evil/${name}`;
        const unit = "<b>°C</b>";
        const wrong = { quality: "uncertain", reason: HOSTILE } as const;
        node.home.measure(series, { node: "kitchen", plugin: "<i>evil", name, unit, value: 1 });
        node.home.measure(series, wrong);
        node.home.keys.set("/page/sensors", JSON.stringify([series]));
        for (const hash of ["#/", "#/sensors", `#/sensors/${encodeURIComponent(series)}`]) {
          const page = await open(hash, size);
          await page.getByText(`Uncertain: ${HARMLESS}`).waitFor();
          await page.getByText(unit).first().waitFor();
          await checkWidth(page, hash);
          assert.equal(await page.locator("#page img, #page script, .sensor b").count(), 0, hash);
          assert.equal(await page.evaluate("window.hacked"), undefined);
          await page.context().close();
        }
        node.home.readings.delete(series);
        node.home.keys.clear();
      });

      test("while the node is away, the last values stay and look old", async () => {
        const page = await open("#/sensors", size);
        await cardOf(page, "Humidity").getByText("48.2").waitFor();
        await node.kill();
        await page.getByText("What you see is from").waitFor();
        await cardOf(page, "Humidity").getByText("48.2").waitFor();
        assert.equal(
          await cardOf(page, "Humidity").evaluate((card) => getComputedStyle(card).borderStyle),
          "dashed",
        );
        // Nobody was there to hear of this one.
        node.home.measure(HUMIDITY, { value: 55.5 });
        await node.up();
        await page.getByText("What you see is from").waitFor({ state: "detached" });
        await cardOf(page, "Humidity").getByText("55.5").waitFor();
        node.home.measure(HUMIDITY, { value: 48.2 });
        await page.context().close();
      });
    });
  }

  test("a sensor that fails or is silent says so, and since when", async () => {
    const page = await open("#/sensors");
    const card = cardOf(page, "Humidity");
    await card.waitFor();
    node.measure(HUMIDITY, { value: null, quality: "bad", reason: "no device answers" });
    await card.getByText(/^Failing since .+: no device answers$/).waitFor();
    // Beside the value stands the time, which may have the same digits.
    const value = await card.locator(".value").innerText();
    assert.doesNotMatch(value, /\d/, "a failed read gives no number");
    node.measure(HUMIDITY, { value: 48.2, quality: "good", reason: null, stale: true });
    await card.getByText(/^No readings since .*\d/).waitFor();
    node.measure(HUMIDITY, { stale: false });
    await card.getByText(/No readings|Failing/).waitFor({ state: "detached" });
    await card.getByText("simulated").waitFor();
    await page.context().close();
  });

  test("a sensor that never gave a number fails in other words", async () => {
    const series = "kitchen/bme680/iaq";
    const { value = null } = node.home.readings.get(series) ?? {};
    const history = node.home.history;
    node.home.history = (...asked) => ({
      ...history.apply(node.home, asked),
      times_us: [],
      mean: [],
    });
    node.home.measure(series, { value: null, quality: "bad" });
    const page = await open("#/sensors");
    await page.getByText("No value yet: the sensor still warms up").waitFor();
    node.home.history = history;
    node.home.measure(series, { value, quality: "uncertain" });
    await page.context().close();
  });

  test("the latest changes are found behind a day of readings", async () => {
    const { log } = node.home;
    log.put("/notes/dinner");
    log.last += 17_280;
    const page = await open("#/log");
    await page.getByText("put /notes/dinner").waitFor();
    assert.equal(await page.getByText("put /readings/").count(), 0);
    await page.getByLabel("Include housekeeping").check();
    await page.getByText("put /readings/").first().waitFor();
    await page.getByLabel("Include housekeeping").uncheck();
    await page.getByText("put /notes/dinner").waitFor();
    await page.context().close();
  });

  test("a slow list does not hide what was measured since", async () => {
    const page = await open("#/");
    let release = () => {};
    const released = new Promise<void>((resolve) => (release = resolve));
    await page.route("**/v1/call", async (route) => {
      if (!route.request().postData()?.includes("readings.list")) return route.continue();
      const response = await route.fetch();
      await released;
      return route.fulfill({ response });
    });
    const heard = page.waitForResponse((response) => response.url().endsWith("/v1/live"));
    await page.reload();
    await heard;
    // The lists are on their way with the value of before, and the stream tells of this one.
    await page.getByText("All is well.").first().waitFor();
    node.measure(HUMIDITY, { value: 33.3 });
    // Events arrive in order, so the page has the reading once it shows this.
    node.tell("house", { ...node.home.house(), rest: "A later event." });
    await page.getByText("A later event.").waitFor();
    release();
    await cardOf(page, "Humidity").getByText("33.3").waitFor();
    node.measure(HUMIDITY, { value: 48.2 });
    await page.context().close();
  });

  test("a card in sight shows its last day with its gap, and asks for it once", async () => {
    const before = node.called.length;
    const page = await open("#/sensors", "phone");
    const line = cardOf(page, "Humidity").getByRole("img", { name: /^Last day: .+ to .+ %$/ });
    await cardOf(page, "Humidity").scrollIntoViewIfNeeded();
    const path = await line.locator("path").getAttribute("d");
    assert.equal(path?.match(/M/g)?.length, 2);
    await navigate(page, "Home");
    await page.getByRole("heading", { name: "Machines" }).waitFor();
    await line.waitFor();
    const asked = node.called.slice(before).filter(({ input }) => input.series === HUMIDITY);
    assert.equal(asked.length, 1);
    await page.context().close();
  });

  test("a star puts a sensor on the home page", async () => {
    const page = await open("#/sensors");
    const star = (name: string) => page.getByRole("button", { name: `${name} on the home page` });
    await star("Uptime").waitFor();
    assert.equal(await star("Uptime").getAttribute("aria-pressed"), "false");
    // Two quick choices: the second must not undo the first.
    await star("Uptime").click();
    await star("Humidity").click();
    await page.locator('.star[aria-pressed="true"][aria-label^="Uptime"]').waitFor();
    await page.locator('.star[aria-pressed="false"][aria-label^="Humidity"]').waitFor();
    await navigate(page, "Home");
    await cardOf(page, "Uptime").getByText("3.2").waitFor();
    assert.equal(await cardOf(page, "Humidity").count(), 0);
    await page.context().close();
    node.home.keys.clear();
  });

  test("a house without sensors says what will be there", async () => {
    const kept = [...node.home.readings];
    node.home.readings.clear();
    const page = await open("#/sensors", "phone");
    await page.getByText("No readings yet").waitFor();
    await navigate(page, "Home");
    await page.getByRole("heading", { name: "Machines" }).waitFor();
    assert.doesNotMatch(await textOf(page), /All sensors/);
    for (const [series, reading] of kept) node.home.readings.set(series, reading);
    await page.context().close();
  });
}
