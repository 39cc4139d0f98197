// The devices page and `althing plugins` of a real node, while its plugins come, change and go.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { FIRST_READING, givePlugins } from "./support/board.ts";
import { complaints, launch, visitor } from "./support/browser.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { Machine } from "./support/node.ts";
import { openIn } from "./support/world.ts";

const CHIP = `
from althing.plugin import Reading, i2c

def poll() -> list[Reading]:
    return [Reading("id", i2c.write_read(0x76, b"\\xd0", 1)[0])]
`;
// The page must follow without the help of a cycle.
const home = new Machine(["--board", "simulated", "--set", "polling.interval_seconds=3600"]);
const permissions = join(home.data, "config/permission.toml");

let browser: Browser;
let page: Page;

before(async () => {
  browser = await launch();
  await givePlugins(home);
  await home.up();
  page = await openIn(await visitor(browser, "phone"), home, "#/devices");
  await page.getByText("running since").first().waitFor(FIRST_READING);
});
after(async () => {
  await browser.close();
  await home.remove();
});

function drop(name: string, text: string): void {
  writeFileSync(join(home.data, "plugins", name), text);
}

function chip() {
  return page.locator(".plugins > li", { has: page.locator("b", { hasText: /^chip$/ }) });
}

test("a new plugin is denied, and runs after the owner allows it", async () => {
  drop("chip.py", CHIP);
  await chip().getByText("No permission for the I²C address 0x76.").waitFor();
  assert.equal(await chip().locator(".denial code").innerText(), "althing plugins allow chip");
  assert.match(await home.printed("plugins"), /0x76; run `althing plugins allow chip`/);
  await checkWidth(page, "#/devices");
  await checkAccess(page, "#/devices");
  await home.run("plugins", "allow", "chip");
  await chip().locator(".denial").waitFor({ state: "detached" });
  await chip().getByText("running since").waitFor();
});

test("a typo in the permissions is named with its line", async () => {
  const good = readFileSync(permissions, "utf8");
  writeFileSync(permissions, "[plugins.chip]\nalow_i2c = [0x76]\n");
  const typo = /line 2 .*did you mean allow_i2c\?/;
  await page.getByText(typo).waitFor();
  assert.match(await home.printed("plugins"), typo);
  writeFileSync(permissions, good);
  await page.getByText(typo).waitFor({ state: "detached" });
});

test("a change that fails leaves the old version, and a good one reloads", async () => {
  drop("chip.py", "def poll(:");
  const stays = chip().getByText(/Not reloaded, so the old version stays: .*SyntaxError/);
  await stays.waitFor();
  assert.match(await home.printed("plugins"), /chip was not reloaded.*SyntaxError/);
  drop("chip.py", `${CHIP}# Second edition\n`);
  await chip().getByText("reloaded 1 time").waitFor();
  assert.equal(await stays.count(), 0);
});

test("a file that is passed over is named in text, and a removed plugin goes", async () => {
  drop("<img src=x>.py", "");
  await page.getByText("<img src=x>.py: is ignored because of its name").waitFor();
  await checkWidth(page, "#/devices");
  await home.run("plugins", "remove", "chip");
  await chip().waitFor({ state: "detached" });
  assert.doesNotMatch(await home.printed("readings", "list"), /chip/);
  assert.deepEqual(complaints, []);
});
