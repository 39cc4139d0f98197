// A real hub with a real spoke, whose board is simulated.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Browser } from "playwright-core";
import { FIRST_READING, givePlugins } from "./support/board.ts";
import { complaints, launch, visitor } from "./support/browser.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { Machine } from "./support/node.ts";
import { openIn } from "./support/world.ts";

const hub = new Machine(["--set", "cluster.role=hub", "--set", "cluster.node_id=hall"]);
const spoke = new Machine([
  ...["--board", "simulated"],
  ...["--set", "polling.interval_seconds=1"],
  ...["--set", "cluster.role=spoke", "--set", "cluster.node_id=shed"],
]);

let browser: Browser;

before(async () => {
  [browser] = await Promise.all([launch(), hub.up(), givePlugins(spoke)]);
  // Each plugin in Python takes seconds to start, and one is enough.
  const off = ["aht20", "apa102", "bmp280", "dashboard", "dht22", "oled", "pi-monitor"];
  for (const name of off)
    writeFileSync(join(spoke.data, "plugins", `${name}.toml`), "enabled = false");
  await spoke.up("--set", `cluster.hub_url=${hub.address}/push`);
});
after(async () => {
  await browser.close();
  await Promise.all([hub.remove(), spoke.remove()]);
});

test("the hub's page names the grant, and then shows the spoke's sensors", async () => {
  const page = await openIn(await visitor(browser, "phone"), hub, "#/devices");
  const atSpoke = await openIn(await visitor(browser, "desktop"), spoke, "#/devices");
  const grant = await page.locator(".spokes code").innerText();
  await atSpoke.getByText(grant).waitFor();
  await checkWidth(page, "#/devices");
  await checkAccess(page, "#/devices");
  await hub.run(...grant.split(" ").slice(1));
  await page.getByText("last seen at").waitFor();
  await atSpoke.getByText("has all readings").waitFor();
  await page.evaluate(() => location.assign("#/sensors"));
  const link = page.locator('a[href="#/sensors/shed/bme680/temperature"]');
  await page.locator(".sensor", { has: link }).getByText(/\d °C/).waitFor(FIRST_READING);
  await Promise.all([page, atSpoke].map((page) => page.context().close()));
});

test("buttons of the hub's page command the spoke, and the page tells the result", async () => {
  const page = await openIn(await visitor(browser, "phone"), hub, "#/devices");
  const press = async (name: string, says: string, result: string) => {
    await page.getByRole("button", { name }).click();
    await page.locator(".spokes li", { hasText: says }).getByText(result).waitFor();
  };
  await press("Beep", "Beep at 880 Hz", "done");
  await press("Set the fan", "Fan at 50 %", "done");
  await press("Leave the fan to plugins", "Fan back to the plugins", "done");
  await page.getByLabel("LED number").fill("5");
  await press("Set the LED", "LED 5 to #ff8000", "done");
  const atSpoke = await openIn(await visitor(browser, "desktop"), spoke, "#/devices");
  await atSpoke.getByText("5 orange").waitFor();
  await page.getByLabel("LED number").fill("200");
  await press("Set the LED", "LED 200", "failed");
  await checkWidth(page, "#/devices");
  await checkAccess(page, "#/devices");
  assert.deepEqual(complaints, []);
});
