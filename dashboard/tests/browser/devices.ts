import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { MadeUpWorld } from "../made-up/world.ts";
import { SIZES, type Size } from "../support/browser.ts";
import { checkWidth } from "../support/checks.ts";
import { HARMLESS, HOSTILE } from "../support/world.ts";

export function devices({ node, open }: MadeUpWorld): void {
  describe("devices", () => {
    test("the board shows its LEDs, in words too, and its display", async () => {
      const page = await open("#/devices", "phone");
      await page.getByText("0 green").waitFor();
      await page.getByText("2 off").waitFor();
      const dot = page.locator(".leds i").first();
      const colour = () => dot.evaluate((dot) => getComputedStyle(dot).backgroundColor);
      assert.equal(await colour(), "rgb(32, 160, 64)");
      const screen = page.getByRole("img", { name: "display" });
      await screen.waitFor();
      assert.equal(await screen.evaluate((img: HTMLImageElement) => img.naturalWidth), 128);
      node.home.devices.leds[0] = "#ff0000";
      node.applied();
      await page.getByText("0 red").waitFor();
      await page.context().close();
    });

    test("a button lets a device fail, and another mends it", async () => {
      const page = await open("#/devices", "phone");
      const device = page.locator(".devices li", { hasText: "bme680" });
      await page.getByLabel("make a device fail").selectOption("stuck");
      await device.getByRole("button", { name: "Make it fail" }).click();
      await device.getByText("blocking its bus").waitFor();
      assert.equal(node.home.devices.devices[0]?.fault, "stuck");
      await device.getByRole("button", { name: "Fix it" }).click();
      await device.getByText("OK", { exact: true }).waitFor();
      assert.equal(node.home.devices.devices[0]?.fault, null);
      await page.getByLabel("make a device fail").selectOption("noise");
      const display = page.locator(".devices li", { hasText: "ssd1306" });
      await display.getByRole("button", { name: "Make it fail" }).click();
      await page.getByText("ssd1306: measures nothing").waitFor();
      await page.context().close();
    });

    for (const size of Object.keys(SIZES) as Size[]) {
      test(`a plugin that fails says why, in text and on a ${size}`, async () => {
        const { plugins } = node.home.devices;
        const plugin = plugins[1];
        assert.ok(plugin);
        const well = { ...plugin };
        const page = await open("#/devices", size);
        const shown = page.locator(".plugins > li", { hasText: "oled" });
        await shown.getByText("running since").waitFor();
        const log = [{ time_us: plugin.since_us, level: "error", message: HOSTILE }];
        Object.assign(plugin, { state: "failed", error: `line 3: ${HOSTILE}`, log });
        node.applied();
        await shown.getByText("failed since").waitFor();
        await shown.getByText(`line 3: ${HARMLESS}`).waitFor();
        await shown.getByText("Activity and log").click();
        await shown.locator(".lines").getByText(HARMLESS, { exact: true }).waitFor();
        await checkWidth(page, "#/devices");
        assert.equal(await page.evaluate("window.hacked"), undefined);
        Object.assign(plugin, well);
        await page.context().close();
      });
    }

    test("the page of a plugin is drawn anew, and can do nothing", async () => {
      const { html } = node;
      const bad = "<script>parent.hacked = 1</script><img src='/stolen'>";
      node.html = `<h1>First</h1>${bad}<a href="/v1/live" target="_top">out</a>`;
      const page = await open("#/devices/dashboard");
      const frame = () => page.frameLocator("iframe:not(.coming)");
      const asked: string[] = [];
      page.on("response", (response) => asked.push(response.url()));
      await frame().getByRole("heading", { name: "First" }).waitFor();
      node.html = "<h1>Second</h1>";
      node.applied();
      await frame().getByRole("heading", { name: "Second" }).waitFor();
      assert.equal(await page.locator("iframe").count(), 1);
      assert.equal(await page.evaluate("window.hacked"), undefined);
      assert.deepEqual(
        asked.filter((url) => url.includes("stolen")),
        [],
      );
      node.html = html;
      await page.context().close();
    });

    test("a machine without a board says what would be there", async () => {
      const { devices } = node.home;
      const { board } = devices;
      devices.board = null;
      const page = await open("#/devices", "phone");
      await page.getByText("This machine has no board.").waitFor();
      await page.getByRole("heading", { name: "Plugins" }).waitFor();
      devices.board = board;
      await page.context().close();
    });
  });
}
