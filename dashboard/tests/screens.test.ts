// Every screen and the ways to it, for an owner, a member and a guest.

import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import type { Page } from "playwright-core";
import { parse } from "../src/route.ts";
import { SIZES, type Size } from "./support/browser.ts";
import { goTo } from "./support/capsules.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { Furnished, SCREENS, show, type Viewer } from "./support/furnished.ts";
import { masthead, navigate, offered, signOut } from "./support/navigation.ts";

interface Look {
  size: Size;
  colorScheme: "light" | "dark";
}

/** Every pair of viewer, size and colours occurs, at half the cost of all combinations. */
const LOOKS: Record<Viewer, Look[]> = {
  owner: [
    { size: "phone", colorScheme: "dark" },
    { size: "desktop", colorScheme: "light" },
  ],
  member: [
    { size: "phone", colorScheme: "light" },
    { size: "desktop", colorScheme: "dark" },
  ],
};

const house = new Furnished();
before(() => house.begin());
after(() => house.end());

function openAs(viewer: Viewer, t: TestContext): Promise<Page> {
  return viewer === "owner" ? house.open(t, "#/", "phone") : house.phoneOf("ben", t, "#/");
}

function heading(page: Page, name: string): Promise<void> {
  return page.getByRole("heading", { level: 1, name }).waitFor();
}

test("each address leads to its page", () => {
  for (const [page, { hash }] of Object.entries(SCREENS)) assert.equal(parse(hash).page, page);
  assert.deepEqual(parse("#/files"), { page: "folder", folder: "/", after: null });
  assert.deepEqual(parse("#/files/a/?after=/a/b"), {
    page: "folder",
    folder: "/a/",
    after: "/a/b",
  });
  assert.deepEqual(parse("#/files/a%20b"), { page: "capsule", path: "/a b" });
});

for (const viewer of ["owner", "member"] as const) {
  test(`each screen of the ${viewer} opens by its address, fits, and can be read out`, async (t) => {
    const page = await openAs(viewer, t);
    for (const screen of Object.values(SCREENS)) {
      await t.test(screen.hash, async () => {
        await show(page, screen, viewer);
        for (const { size, colorScheme } of LOOKS[viewer]) {
          await page.setViewportSize(SIZES[size]);
          await page.emulateMedia({ colorScheme });
          const place = `${screen.hash} (${size}, ${colorScheme})`;
          await checkAccess(page, place);
          await checkWidth(page, place);
        }
      });
    }
  });
}

test("an owner is offered everything, and each entry leads to its screen", async (t) => {
  const page = await openAs("owner", t);
  const entries = [
    ...["Photos", "Files", "Devices", "Apps"],
    ...["Extensions", "Programs", "Jobs", "Accounts"],
    ...["Machines", "People", "Care", "Log", "Phones and computers"],
  ];
  assert.deepEqual(await offered(page), ["Home", ...entries]);
  for (const entry of entries) {
    await navigate(page, entry);
    await heading(page, entry);
    assert.equal(await masthead(page).locator("[aria-current]").textContent(), entry);
  }
});

test("the first steps leave out what the house has", async (t) => {
  const page = await openAs("owner", t);
  const steps = page.getByRole("region", { name: "First steps" }).locator("b");
  await page.locator(".switch-tile").waitFor();
  await steps.filter({ hasText: "Connect your phone" }).waitFor();
  assert.deepEqual(await steps.allTextContents(), ["Connect your phone", "Set up a backup"]);
});

test("a member is offered daily life, and no commands", async (t) => {
  const page = await openAs("member", t);
  assert.deepEqual(await offered(page), [
    "Home",
    "Photos",
    "Files",
    "Devices",
    "Phones and computers",
  ]);
  for (const tab of ["Sensors", "Automations", "Alarms"]) {
    await navigate(page, "Devices", tab);
    await heading(page, tab);
  }
  await navigate(page, "Files", "Receipts");
  await heading(page, "Receipts");
  await goTo(page, "#/apps");
  await page.getByText("when an owner shares it with you").waitFor();
  assert.equal(await page.locator(".command").count(), 0);
});

test("a member learns who can allow switching, and is spared the upkeep", async (t) => {
  const page = await openAs("member", t);
  await show(page, SCREENS.devices, "member");
  await page.locator(".switch-tile > button").click();
  await page.locator(".switch-tile").getByText("How to allow it").click();
  await page.getByText("sys/mqtt.publish --prefix 'lamp/state/set'").waitFor();
  await checkWidth(page, "a tile without its buttons");
  assert.equal(await page.getByRole("region", { name: "MQTT" }).count(), 0);
  await show(page, SCREENS.store, "member");
  assert.equal(await page.getByRole("heading", { name: "Care" }).count(), 0);
  await show(page, SCREENS.folder, "member");
  await page.getByRole("link", { name: "Storage" }).waitFor();
  assert.equal(await page.getByRole("link", { name: "Datasets" }).count(), 0);
});

test("a guest sees the folder without a menu, and finds back to it", async (t) => {
  const grants = ["--role", "guest", "--prefix", "/photos/france"];
  const { token } = await house.node.run<{ token: string }>("token", "new", "aunt", ...grants);
  const page = await house.follow(t, `${house.node.address}/#token=${token}`);
  await heading(page, "france");
  assert.deepEqual(await offered(page), []);
  await checkAccess(page, "a guest's folder");
  await checkWidth(page, "a guest's folder");
  await goTo(page, "#/search/paris");
  await heading(page, "Search");
  await masthead(page).getByRole("link").click();
  await heading(page, "france");
  await signOut(page);
  await heading(page, "Sign in");
});

test("on a phone, More works with the keyboard, and each target fits a finger", async (t) => {
  const page = await openAs("owner", t);
  const more = masthead(page).getByRole("button", { name: "More" });
  const rest = page.getByRole("navigation", { name: "Other pages" });
  await more.press("Enter");
  await rest.waitFor();
  await checkAccess(page, "the open menu");
  for (const target of await masthead(page).locator("a, button").all()) {
    const box = await target.boundingBox();
    assert.ok(box && Math.min(box.width, box.height) >= 44, await target.innerText());
  }
  await page.keyboard.press("Tab");
  assert.equal(await page.locator(":focus").innerText(), "Extensions");
  await page.keyboard.press("Escape");
  await rest.waitFor({ state: "hidden" });
  assert.equal(await page.locator(":focus").getAttribute("aria-label"), "More");
});
