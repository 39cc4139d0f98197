// The tutorial's booking system on three machines, in a browser.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { skip } from "./home-network/host.ts";
import { House } from "./home-network/house.ts";
import { eventually } from "./home-network/program.ts";
import { build, openHome } from "./home-network/shop.ts";

const HOST = "booking-home.local";
/** A browser remembers a dead machine's address for a minute. */
const MOVING_MAX_MS = 170_000;

/** It never answers the first charge. A GET lists the key of each. */
const BANK = `
const keys = [];
require("node:http").createServer((request, response) => {
  if (request.method === "GET") return response.end(JSON.stringify(keys));
  if (keys.push(request.headers["idempotency-key"]) > 1) response.end();
}).listen(80);`;

function slot(page: Page, hour: number) {
  return page.getByRole("listitem").filter({ hasText: new RegExp(`^${hour}:00`) });
}

async function deploy(house: House, bank: string): Promise<void> {
  const { host, node } = house.first;
  const project = join(host.home, "booking");
  const component = await build(project, "app", "booking");
  const manifest = readFileSync(join(project, "althing.toml"), "utf8")
    .replaceAll("https://bank.example", bank)
    .replace("allowed_domains", "private_addresses = true\nallowed_domains");
  const file = host.file("booking/althing.toml", manifest);
  await node.run("deploy", component, "--manifest", file, "--grant", "all", "--yes");
}

test("two people book at once, and the serving host dies amid the payment", { skip }, async (t) => {
  const house = await House.wire();
  t.after(() => house.end());
  await house.begin();
  const { first, phone } = house;
  const bank = await house.network.add("bank", 50);
  bank.host.start(process.execPath, "--eval", BANK);
  const charges = async () => JSON.parse(await phone.host.run("curl", "-fsS", bank.address));
  await deploy(house, `http://${bank.address}`);

  const browser = await phone.browser("trusting", await house.authority());
  try {
    const open = async (name: string) => {
      const args = ["token", "new", name, "--role", "household"];
      const page = await openHome(
        t,
        browser,
        (await first.node.run<{ token: string }>(...args)).token,
      );
      await page.getByRole("link", { name: "Workshop" }).tap();
      await slot(page, 9).getByText("free").waitFor();
      return page;
    };
    const [ann, bob] = await house.leadingTo(first, async () => {
      await phone.resolvesTo(HOST, first.address);
      return [await open("ann"), await open("bob")] as const;
    });

    // Both buttons are found before either screen can change.
    const buttons = [ann, bob].map((page) => slot(page, 9).getByRole("button").elementHandle());
    const found = await Promise.all(buttons);
    await Promise.all(found.map((button) => button?.evaluate((it: HTMLElement) => it.click())));
    for (const page of [ann, bob]) await slot(page, 9).getByText("paying").waitFor();
    const [winner, loser] = (await slot(ann, 9).innerText()).includes("ann")
      ? ["ann", bob]
      : ["bob", ann];
    await loser.getByRole("alert").getByText("laser: is taken").waitFor();
    await eventually(async () => assert.equal((await charges()).length, 1));

    await house.network.pullCable(first);
    const failedMs = Date.now();
    await slot(loser, 10).getByRole("button").tap();
    for (const page of [ann, bob]) {
      await slot(page, 9).getByText(`${winner}, paid`).waitFor({ timeout: MOVING_MAX_MS });
      await slot(page, 10).getByText(", paid").waitFor({ timeout: MOVING_MAX_MS });
    }
    t.diagnostic(`both screens are current again after ${Date.now() - failedMs} ms`);
    assert.equal(await loser.getByRole("alert").innerText(), "");
  } finally {
    await browser.close();
  }

  const keys: string[] = await charges();
  assert.ok(keys.length > 2, "the first charge was sent again");
  assert.equal(new Set(keys).size, 2, "each booking has one key");
  const rows = await house
    .member("cellar")
    .node.printed("program", "export", "booking", "bookings");
  assert.equal(rows.trim().split("\n").length, 3, rows);
});
