// The state of the MQTT broker on the page of a real node, with a real mosquitto.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { after, before, test } from "node:test";
import type { Browser } from "playwright-core";
import { complaints, launch, visitor } from "./support/browser.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { freePort } from "./support/mosquitto.ts";
import { Machine } from "./support/node.ts";
import { HARMLESS, HOSTILE, openIn } from "./support/world.ts";

const home = new Machine(["--set", 'node.labels={name="kitchen"}']);
let browser: Browser;
let mosquitto: ChildProcess | undefined;

before(async () => {
  browser = await launch();
  await home.up();
});

after(async () => {
  mosquitto?.kill();
  await browser.close();
  await home.remove();
});

test("the page follows the broker: none, down, and connected", async () => {
  const page = await openIn(await visitor(browser, "phone"), home, "#/devices");
  const shown = page.getByRole("region", { name: "MQTT" });
  await shown.getByText("No broker is connected.").waitFor();

  const port = await freePort();
  await home.run("mqtt", "set", `mqtt://127.0.0.1:${port}`);
  await home.run("mqtt", "add", "freezer/temperature", HOSTILE);
  await shown.getByText("Connection refused").waitFor();
  await shown.getByText(`from ${HARMLESS}`).waitFor();
  await checkWidth(page, "#/devices");
  await checkAccess(page, "#/devices");

  // Debian keeps the broker in a folder that only root has on the path.
  const env = { PATH: `${process.env.PATH}:/usr/sbin` };
  mosquitto = spawn("mosquitto", ["-p", String(port)], { env, stdio: "ignore" });
  await shown.getByText("connected", { exact: true }).waitFor();
  await shown.getByText("kitchen").waitFor();
  assert.equal(await shown.getByText("Connection refused").count(), 0);

  await shown.getByRole("button", { name: "Disconnect…" }).click();
  await shown.getByRole("button", { name: "Disconnect it" }).click();
  await shown.getByText("No broker is connected.").waitFor();
  assert.deepEqual(complaints, []);
});
