import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { TEMPERATURE } from "../made-up/home.ts";
import type { MadeUpWorld } from "../made-up/world.ts";
import { navigate } from "../support/navigation.ts";

const HASH = `#/sensors/${TEMPERATURE}`;

export function series({ node, open }: MadeUpWorld): void {
  describe("the chart of a sensor", () => {
    test("it shows an hour, a day, a week, a month, a year", async () => {
      const page = await open(HASH, "phone");
      const chart = page.getByRole("slider");
      const asked = () =>
        node.called.findLast(({ operation }) => operation.includes("history"))?.input.points;
      for (const [name, points] of [
        ["Hour", 360],
        ["Week", 336],
        ["Month", 360],
        ["Year", 365],
        ["Day", 288],
      ] as const) {
        await page.getByRole("button", { name, exact: true }).click();
        // The chart of the range before may have a fitting number of points, too.
        while (asked() !== points + 1) await page.waitForEvent("response");
        await page.getByRole("button", { name, exact: true, pressed: true }).waitFor();
        await page.waitForFunction((most) => {
          const last = document.querySelector("[role=slider]")?.getAttribute("aria-valuemax");
          return last !== null && Number(last) < most && Number(last) > most / 5;
        }, points);
        assert.equal(asked(), points + 1);
        await chart.locator("canvas").waitFor();
      }
      await page.context().close();
    });

    test("it begins with the shortest range that holds all, and then with the chosen one", async () => {
      const { age } = node.home;
      const page = await open("#/sensors");
      const back = () => navigate(page, "Devices", "Sensors");
      for (const [hours, name] of [
        [0.2, "Hour"],
        [20, "Day"],
        [100, "Week"],
        [24 * 80, "Year"],
      ] as const) {
        node.home.age = hours;
        await page.locator(".sensor a").first().click();
        await page.getByRole("button", { name, pressed: true }).waitFor();
        await back();
      }
      await page.locator(".sensor a").first().click();
      await page.getByRole("button", { name: "Month" }).click();
      await back();
      await page.locator(".sensor a").last().click();
      await page.getByRole("button", { name: "Month", pressed: true }).waitFor();
      node.home.age = age;
      await page.context().close();
    });

    test("keys move through time, and a gap is a gap", async () => {
      const page = await open(HASH);
      await page.getByRole("button", { name: "Day" }).click();
      const chart = page.getByRole("slider");
      const words = () => chart.getAttribute("aria-valuetext");
      await chart.locator("canvas").waitFor();
      await chart.focus();
      await page.keyboard.press("ArrowLeft");
      const before = await words();
      assert.match(before ?? "", /°C, from .* to .* °C$/);
      // What a person looks at stays, while new values come.
      const isRedrawn = page.waitForResponse((response) => response.url().endsWith("/v1/call"));
      node.measure(TEMPERATURE, { value: 30 });
      await isRedrawn;
      assert.equal(await words(), before);
      for (let at = 0; at < 60 && !(await words())?.includes("unknown"); at += 1) {
        await page.keyboard.press("ArrowLeft");
      }
      assert.match((await words()) ?? "", /unknown$/);
      await page.keyboard.press("Escape");
      await page.locator("output", { hasText: /^.*: \S+ °C/ }).waitFor();
      await page.context().close();
    });

    test("a finger points at a value", async () => {
      const page = await open(HASH, "phone", true);
      const canvas = page.getByRole("slider").locator("canvas");
      await canvas.waitFor();
      const newest = await page.locator("output").innerText();
      const box = await canvas.boundingBox();
      assert.ok(box);
      await page.touchscreen.tap(box.x + box.width / 2, box.y + box.height / 2);
      await page.waitForFunction(
        (before) => document.querySelector("output")?.textContent !== before,
        newest,
      );
      await page.context().close();
    });

    test("it goes on with what is measured", async () => {
      const page = await open(HASH);
      await page.getByRole("button", { name: "Hour" }).click();
      await page.getByRole("slider").waitFor();
      // The chart asks again at most every few seconds.
      node.measure(TEMPERATURE, { value: 27.5 });
      await page.locator("output", { hasText: "27.5 °C" }).waitFor();
      await page.context().close();
    });

    test("a table has the same values", async () => {
      const page = await open(HASH, "phone");
      await page.getByRole("button", { name: "Day" }).click();
      await page.getByText("As a table").click();
      const table = page.getByRole("table");
      await table.getByRole("columnheader", { name: "Highest" }).waitFor();
      await table.getByRole("cell", { name: "unknown" }).first().waitFor();
      assert.match(await table.locator("tbody tr").first().innerText(), /°C/);
      await page.context().close();
    });
  });
}
