// Draws the picture of the README: the first page of a home with three machines, of which one is away, and
// one has a simulated board. The plugins of that board measure what the picture shows. Everything else was
// put there through the node's own operations.

import { resolve } from "node:path";
import { givePlugins } from "./support/board.ts";
import { launch, visitor } from "./support/browser.ts";
import { Machine } from "./support/node.ts";
import { openIn } from "./support/world.ts";

const VIEW = { width: 1366, height: 660 };
/** What the owner of the home wants to see first. */
const CHOSEN = [
  "aht20/temperature",
  "aht20/humidity",
  "bmp280/pressure",
  "pi-monitor/cpu-temperature",
];

async function main(file: string | undefined): Promise<void> {
  if (file === undefined) throw new Error("name the file: npm run screenshot -- FILE");
  const named = (name: string) => ["--set", `node.labels={name="${name}"}`];
  const machines = [
    new Machine([...named("kitchen-pi"), "--board", "simulated"]),
    new Machine(named("desktop")),
    new Machine(named("attic")),
  ];
  const browser = await launch();
  try {
    const [first, second, third] = machines as [Machine, Machine, Machine];
    await givePlugins(first);
    await first.up();
    const chosen = CHOSEN.map((series) => `kitchen-pi/${series}`);
    await first.put("/page/sensors", JSON.stringify(chosen));
    await second.join(first);
    await third.join(first);
    await live(first);
    await third.kill();
    const look = { viewport: VIEW, deviceScaleFactor: 1.5, locale: "en-GB" };
    const page = await openIn(await visitor(browser, "desktop", look), first);
    await page.getByText("attic is away").waitFor({ timeout: 60_000 });
    await page.getByRole("heading", { name: "Lately" }).waitFor();
    // It has the programs by now.
    await page.getByRole("row", { name: /^desktop votes/ }).waitFor();
    await page
      .locator(".sensor")
      .nth(CHOSEN.length - 1)
      .waitFor();
    await page.getByRole("link", { name: "The store" }).waitFor();
    await page.screenshot({ path: resolve(file) });
  } finally {
    await browser.close();
    await Promise.all(machines.map((machine) => machine.remove()));
  }
}

/** What happens in a home. */
async function live(home: Machine): Promise<void> {
  await Promise.all(["counter", "thermostat"].map((guest) => home.deploy(guest)));
  const [phone, sensors] = [await caller(home, "phone"), await caller(home, "sensors")];
  const actor = "home/living";
  const message = { set: { target: 21, hysteresis: 0.5 } };
  const temperature = "/sensors/living/temperature";
  await home.run("actor", "spawn", actor, "thermostat");
  await home.run("actor", "subscribe", actor, "--keys", "/sensors/living");
  await home.run("capsule", "put", resolve("../LICENSE-MIT"), "/papers/licence.txt");
  await sensors("action:kv.put.v1", { key: temperature, value: "20.4" });
  await phone("action:kv.put.v1", { key: "/notes/shopping", value: "flour, light bulbs" });
  await phone("action:actor.request.v1", { actor, message });
  const door = { program: "counter", method: "increment", args: { name: "front-door" } };
  await sensors("action:program.call.v1", door);
  await sensors("action:kv.put.v1", { key: temperature, value: "20.6" });
}

/** Somebody with a token of their own, who may do everything. */
async function caller(home: Machine, name: string) {
  const { token, key } = await home.run<{ token: string; key: string }>("token", "new", name);
  await home.run("grant", `key:${key}`, "*/*");
  return (operation: string, input: object) => home.call(operation, input, token);
}

await main(process.argv[2]);
