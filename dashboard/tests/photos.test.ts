// The Photos page, its viewer and the covers of folders, against a real node.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { textOf } from "./support/browser.ts";
import { choose, goTo, press } from "./support/capsules.ts";
import { checkAccess } from "./support/checks.ts";
import { Family } from "./support/family.ts";
import { navigate } from "./support/navigation.ts";
import { placeAt, tile } from "./support/photos.ts";

const family = new Family();

before(async () => {
  await family.begin();
  const paths = [
    "/photos/sea.jpg",
    "/photos/ann/pixel/own.jpg",
    "/photos/ann/secret.jpg",
    "/receipts/bill.jpg",
  ];
  for (const [at, path] of paths.entries())
    await family.put(path, placeAt(`2020:01:0${at + 1} 12:00:00`));
  await family.node.run("camera", "add", "/photos/ann/pixel");
  await family.node.run("private", "add", "/photos/ann", "ann");
});
after(() => family.end());

async function namesIn(page: Page, selector: string): Promise<string[]> {
  await page.locator(`${selector} img`).first().waitFor();
  return (await page.locator(`${selector} .unseen`).allTextContents()).sort();
}

test("Photos adds one's own camera, while the home page and covers show nothing private", async (t) => {
  const page = await family.phoneOf("ann", t, "#/");
  assert.deepEqual(await namesIn(page, ".recent-photos"), ["sea.jpg"]);
  await page.getByRole("link", { name: "sea.jpg" }).tap();
  await page.getByRole("dialog").getByRole("img", { name: "sea.jpg" }).waitFor();
  await press(page, "Close");
  await page.locator(".recent-photos").getByText("See all").tap();
  assert.deepEqual(await namesIn(page, ".grid"), ["own.jpg", "sea.jpg"]);
  await page.getByRole("link", { name: "Folders" }).tap();
  await page.getByRole("link", { name: "photos 1 photo" }).locator("img").tap();
  await page.getByRole("link", { name: "ann Private" }).waitFor();
  assert.deepEqual(await namesIn(await family.open(t, "#/photos"), ".grid"), ["sea.jpg"]);
});

test("the viewer shares one photo, hides it, and goes on to the next", async (t) => {
  await family.put("/walk/a.jpg", placeAt("2021:01:02 12:00:00"));
  await family.put("/walk/b.jpg", placeAt("2021:01:01 12:00:00"));
  const page = await family.phoneOf("ann", t, "#/files/walk/");
  await tile(page, "a.jpg").tap();
  for (const button of ["Share", "Create the link"]) await press(page, button);
  const guest = await family.follow(t, await page.locator(".secret code").innerText());
  assert.deepEqual(await namesIn(guest, ".grid"), ["a.jpg"]);
  // Under a form, this key must not delete the photo.
  await page.keyboard.press("Delete");
  await page.keyboard.press("Escape");
  await page.locator("dialog.task").waitFor({ state: "detached" });
  await press(page, "Hide");
  await page.getByLabel("/home/ann/hidden/").check();
  await checkAccess(page, "hiding");
  await press(page, "Hide it");
  await page.locator(".stage").getByAltText("b.jpg").waitFor();
  await press(page, "Done");
  assert.deepEqual(await family.tree("/home/ann/"), ["/home/ann/hidden/walk/a.jpg"]);
  assert.deepEqual(await family.tree("/walk/"), ["/walk/b.jpg"]);
});

test("the viewer does not doubt the trash while it is still asking for the policy", async (t) => {
  await family.put("/bin/old.jpg", placeAt("2016:01:01 12:00:00"));
  const page = await family.phoneOf("ann", t, "#/files/bin/");
  let answer = () => {};
  const isAnswered = new Promise<void>((resolve) => (answer = resolve));
  await page.route("**/v1/call", async (route) => {
    if (route.request().postDataJSON().operation === "query:policy.get.v1") await isAnswered;
    await route.continue();
  });
  await tile(page, "old.jpg").tap();
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).tap();
  assert.doesNotMatch(await textOf(page), /cannot be undone/);
  answer();
  await page.getByRole("button", { name: "Undo" }).waitFor();
  await page.unrouteAll({ behavior: "ignoreErrors" });
});

test("a double tap on Delete spares the next photo", async (t) => {
  for (const day of [1, 2])
    await family.put(`/pair/${day}.jpg`, placeAt(`2012:01:0${day} 12:00:00`));
  const page = await family.phoneOf("ann", t, "#/files/pair/");
  await tile(page, "2.jpg").tap();
  await page.getByRole("button", { name: "Delete" }).dblclick({ delay: 150 });
  await press(page, "Undo");
  await page.getByText("of 2 ·").waitFor();
  assert.deepEqual(await family.tree("/pair/"), ["/pair/1.jpg", "/pair/2.jpg"]);
});

test("a guest whose link has ended is told only that, also after a reload", async (t) => {
  await family.put("/visit/a.jpg", placeAt("2011:01:01 12:00:00"));
  const page = await family.phoneOf("ann", t, "#/files/visit/");
  for (const button of ["Share…", "Create the link"]) await press(page, button);
  const guest = await family.follow(t, await page.locator(".secret code").innerText());
  await tile(guest, "a.jpg").waitFor();
  for (const button of ["Revoke…", "Revoke it"]) await press(page, button);
  await page.getByText("Can view /visit/").waitFor({ state: "detached" });
  for (const _ of [1, 2]) {
    await guest.reload();
    await guest.getByText("This link no longer works").waitFor();
    assert.doesNotMatch(await textOf(guest), /code|token|sign in/i);
  }
  await checkAccess(guest, "an ended link");
});

test("somebody else's private folder offers nothing, and a member hears what receipts need", async (t) => {
  const page = await family.phoneOf("ben", t, "#/files/home/ann/");
  await page.getByText("This folder is private").waitFor();
  assert.doesNotMatch(await textOf(page), /Add files|token/);
  await goTo(page, "#/receipts");
  await page.getByText("ask an owner whether it is installed").waitFor();
});

test("in Photos, a typed name is a folder in /photos, also for photos from several places", async (t) => {
  await family.put("/elsewhere/far.jpg", placeAt("2030:01:01 12:00:00"));
  const page = await family.phoneOf("ann", t, "#/timeline/");
  await tile(page, "far.jpg").waitFor();
  for (const button of ["Select", "Select all", "Move…"]) await press(page, button);
  await page.getByLabel("Name of a subfolder").fill("Lake");
  await page.getByText("/photos/Lake/ is not private.").waitFor();
});

test("a member learns what sharing and hiding need, and sees technical details only on request", async (t) => {
  const page = await family.phoneOf("ben", t, "#/files/photos/");
  await tile(page, "sea.jpg").tap();
  for (const [button, words] of Object.entries({
    Share: "ask an owner",
    Hide: "you have none yet",
  })) {
    await press(page, button);
    await page.getByText(words).waitFor();
    await press(page, "Cancel");
  }
  await press(page, "Details");
  await page.getByRole("link", { name: "sea.jpg" }).tap();
  await page.getByText("Technical details").waitFor();
  await page.getByText("1 January 2020").waitFor();
  assert.doesNotMatch(await textOf(page), /aes-256|UUID/);
  await page.getByText("Technical details").tap();
  assert.match(await textOf(page), /aes-256/);
});

test("a member without a private folder gets one, and hides a photo in it", async (t) => {
  await family.put("/shore/shell.jpg", placeAt("2017:01:01 12:00:00"));
  const page = await family.phoneOf("ben", t, "#/files/shore/");
  await tile(page, "shell.jpg").tap();
  for (const button of ["Hide", "Make my private folder", "Hide it"]) await press(page, button);
  await page.getByRole("link", { name: "Open /home/ben/hidden/shore/" }).waitFor();
  assert.deepEqual(await family.tree("/shore/"), []);
});

test("a hidden selection stays out when the roll is added again, until it is unhidden", async (t) => {
  const { token } = await family.node.run<{ token: string }>("person", "add", "Cleo");
  const page = await family.follow(t, `${family.node.address}/#token=${token}`, "#/files/roll/");
  const roll = [1, 2].map((day): [string, Buffer] => [
    `${day}.jpg`,
    placeAt(`2015:01:0${day} 12:00:00`),
  ]);
  await choose(page, [...roll, ["1 (1).jpg", placeAt("2015:01:01 12:00:00")]], "Add photos");
  await page.getByText("2 of 3 files added, 1 already there.").waitFor();
  await tile(page, "2.jpg").waitFor();
  for (const button of ["Select", "Select all", "Hide…", "Hide it", "Done"])
    await press(page, button);
  await goTo(page, "#/photos");
  await choose(page, roll, "Add photos");
  await page.getByText("Left out: you have it as /home/cleo/hidden/roll/2.jpg.").waitFor();
  await page.getByText("0 of 2 files added, 2 left out.").waitFor();
  assert.deepEqual(await family.tree("/roll/"), []);

  await page.getByRole("link", { name: "Hidden photos" }).tap();
  await tile(page, "1.jpg").tap();
  await press(page, "Unhide");
  await checkAccess(page, "unhiding");
  await press(page, "Put it back");
  await page.getByRole("link", { name: "Open /roll/" }).waitFor();
  assert.deepEqual(await family.tree("/roll/"), ["/roll/1.jpg"]);
});

test("hiding takes the shared copies along, and a corrected day keeps the time", async (t) => {
  for (const path of ["/dune/a.jpg", "/album/a.jpg"])
    await family.put(path, placeAt("2014:01:01 09:30:00"));
  const page = await family.phoneOf("ann", t, "#/files/dune/");
  await page.locator(".grid", { hasText: /1 Jan(uary)? 2014/ }).waitFor();
  for (const button of ["Select", "Select all", "Date…"]) await press(page, button);
  await page.getByLabel("Taken on").fill("2013-05-06");
  await press(page, "Save the date");
  await page.locator(".grid", { hasText: /6 May 2013/ }).waitFor();
  const { taken } = await family.node.run<{ taken: string }>("media", "date", "/dune/a.jpg");
  assert.equal(taken, "2013-05-06T09:30:00");

  await press(page, "Hide…");
  await page.getByText("1 other copy is in a shared folder").waitFor();
  await page.getByLabel("/photos/ann/hidden/").check();
  await press(page, "Hide it");
  await page.getByText("Hid 2 files").waitFor();
  assert.deepEqual(await family.tree("/album/"), []);
});

test("a hidden photo whose name is taken gets a number", async (t) => {
  await family.put("/lake/twin.jpg", placeAt("2018:01:01 12:00:00"));
  await family.put("/pond/twin.jpg", placeAt("2018:01:02 12:00:00"));
  await family.callAs("ann", "action:capsule.move.v1", {
    from: "/pond/twin.jpg",
    to: "/photos/ann/hidden/lake/twin.jpg",
  });
  const page = await family.phoneOf("ann", t, "#/files/lake/");
  await tile(page, "twin.jpg").tap();
  await press(page, "Hide");
  await page.getByLabel("/photos/ann/hidden/").check();
  for (const button of ["Hide it", "Done"]) await press(page, button);
  assert.deepEqual(await family.tree("/photos/ann/hidden/lake/"), [
    "/photos/ann/hidden/lake/twin (2).jpg",
    "/photos/ann/hidden/lake/twin.jpg",
  ]);
});

test("at a member that cannot leave out private photos, Photos shows none", async (t) => {
  const page = await family.phoneOf("ann", t, "#/");
  const error = { kind: "invalid", cause: "unknown-field", message: "unknown field `only`" };
  await page.route("**/v1/call", (route) =>
    route.request().postDataJSON().input?.only
      ? route.fulfill({ status: 400, json: { error } })
      : route.continue(),
  );
  await navigate(page, "Photos");
  await page.getByText("This machine needs an upgrade").waitFor();
  assert.equal(await page.locator(".grid, [role=alert]").count(), 0);
});
