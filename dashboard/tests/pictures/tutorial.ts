// The pictures of the tutorial, after the steps that its reader takes.

import { landscapes } from "../made-up/landscapes.ts";
import { takenAt } from "../made-up/photos.ts";
import { givePlugins } from "../support/board.ts";
import { choose } from "../support/capsules.ts";
import type { Machine } from "../support/node.ts";
import { LONG, type Scene } from "./scene.ts";

const WIDTH = 1366;

export async function drawTutorial(scene: Scene): Promise<void> {
  const one = scene.machine("one", "--board", "simulated");
  await givePlugins(one);
  await one.up();
  await drawAutomation(scene, one);
  await drawPhotos(scene, one);
  await drawAway(scene, one);
}

async function drawAutomation(scene: Scene, one: Machine): Promise<void> {
  const sensors = await scene.desktop(one, WIDTH, 560, "#/sensors");
  await sensors.locator('a[href$="one/dht22/humidity"]').first().waitFor(LONG);
  const rule = ["--series", "one/dht22/humidity"];
  const actions = ["--on", "command led one 3 ff8000", "--off", "command led one 3 auto"];
  const limit = (above: string) =>
    one.run("automation", "set", "lamp", ...rule, "--above", above, ...actions);
  await limit("20");

  const page = await scene.desktop(one, WIDTH, 720, "#/automations/lamp");
  const history = page.getByRole("region", { name: "History" });
  await history.getByText("On", { exact: true }).waitFor();
  await limit("90");
  await history.getByText("Off", { exact: true }).waitFor();
  await scene.save(page, "automation.png");
}

async function drawPhotos(scene: Scene, one: Machine): Promise<void> {
  const grants = ["--role", "household", "--prefix", "/photos"];
  const { token } = await one.run<{ token: string }>("token", "new", "phone", ...grants);
  const page = await scene.phone({ page: async () => `${one.address}/#token=${token}` });
  const photos = (await landscapes(scene.browser)).map((photo, at): [string, Buffer] => [
    `hike-${at + 1}.jpg`,
    takenAt(photo, `2026:08:${at < 3 ? 16 : 15} 1${at}:00:00`),
  ]);
  await choose(page, photos, "Add photos");
  const tiles = page.locator(".grid img");
  await page.getByText(`${photos.length} of ${photos.length} files added.`).waitFor();
  // The list of uploads would push the photos out of sight.
  await page.reload();
  await tiles.nth(photos.length - 1).waitFor();
  await page.getByText("guessed").waitFor({ state: "detached" });
  await scene.save(page, "photos.png");
}

async function drawAway(scene: Scene, one: Machine): Promise<void> {
  const two = scene.machine("two");
  await two.join(one);
  await scene.machine("three").join(one);
  const page = await scene.desktop(two, WIDTH, 904, "#/machines");
  await page.getByText("One of them may fail").waitFor(LONG);
  await one.kill();
  await page.getByText("one is offline").first().waitFor(LONG);
  await page.getByText("Leads", { exact: true }).waitFor();
  await page.getByText("degraded").waitFor(LONG);
  await scene.save(page, "away.png");
}
