import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { textOf } from "../../support/browser.ts";
import { choose, goTo, press } from "../../support/capsules.ts";
import type { Family } from "../../support/family.ts";
import { navigate } from "../../support/navigation.ts";
import { checkPage } from "../../support/office.ts";
import {
  closeViewer,
  find,
  input,
  LATITUDE,
  placeAt,
  pressForSelection,
  tile,
  unzipped,
} from "../../support/photos.ts";

function photos(stem: string, length: number, day: string): [string, Buffer][] {
  return Array.from({ length }, (_, at) => [`${stem}-${at}.jpg`, placeAt(`${day} 12:00:0${at}`)]);
}

async function createLink(page: Page): Promise<string> {
  await press(page, "Create the link");
  return page.locator(".secret code").innerText();
}

export function sharing(family: Family): void {
  test("ten photos become private, and the guest of the rest finds no trace of them and no position", async (t) => {
    const hidden = photos("hidden", 10, "2022:08:13");
    const open = photos("beach", 3, "2022:08:14");
    const page = await family.phoneOf("ann", t, "#/files/photos/summer/");
    await choose(page, [...hidden, ...open, ["clip.mp4", input("clip.mp4")]], "Add photos");
    await page.getByText("14 of 14 files added.").waitFor();
    await press(page, "Close");
    await tile(page, "clip.mp4").locator("img").tap();
    await page.waitForFunction(() => document.querySelector("video")?.ended);
    await closeViewer(page);

    // Once only the video's date is a guess, the tiles stay in their places.
    await page.waitForFunction(
      () => document.querySelector(".grid .dated")?.querySelectorAll("button").length === 1,
    );
    await tile(page, "hidden-9.jpg").locator("img").waitFor();
    await press(page, "Select");
    await page.getByLabel(/Select all of .*13 August 2022/).tap();
    await page.getByText("10 selected").waitFor();
    await checkPage(page);
    await pressForSelection(page, "Move…");
    await press(page, "/home/ann/ (private)");
    await checkPage(page);
    await press(page, "Move 10 files");
    await page.getByText("Moved 10 files.").waitFor();
    await press(page, "Done");
    await page.getByRole("region", { name: "Selection" }).waitFor({ state: "detached" });
    assert.equal((await family.tree("/home/ann/")).length, 10);

    await press(page, "Share…");
    await page.getByText("GPS positions are removed").waitFor();
    const link = await createLink(page);
    const guest = await family.follow(t, link);
    const shared = [...open.map(([name]) => name), "clip.mp4"];
    for (const name of shared) await tile(guest, name).locator("img").waitFor();
    assert.equal(await guest.locator(".grid button").count(), shared.length);
    const fetched = await guest.evaluate(() =>
      performance.getEntriesByType("resource").map(({ name }) => name),
    );
    assert.doesNotMatch(fetched.join(), /\/v1\/capsules\//, "the node has drawn the tiles");
    await checkPage(guest);
    const zip = await unzipped(guest, "Download all");
    assert.deepEqual([...zip.keys()].sort(), shared);
    for (const [name, own] of open) {
      assert.ok((await family.get(`/photos/summer/${name}`)).includes(LATITUDE));
      assert.equal(zip.get(name)?.includes(LATITUDE), false);
      assert.deepEqual(zip.get(name)?.subarray(-500), own.subarray(-500));
    }

    for (const other of [guest, await family.phoneOf("ben", t, "#/")]) {
      await find(other, "hidden");
      await other.getByText("No file names match.").waitFor();
      await find(other, "2022-08-13");
      await other.getByText("No picture or video was taken then.").waitFor();
      await goTo(other, "#/trash/photos/summer/");
      await other.getByText("The trash is empty").waitFor();
    }
    const [, token] = link.split("#token=");
    const thumbnail = (path: string) =>
      family.node.call("query:media.thumbnail.v1", { path }, token);
    await assert.rejects(thumbnail("/photos/summer/hidden-9.jpg"), /not-found/);
    await assert.rejects(thumbnail("/home/ann/hidden-9.jpg"), /denied/);
  });

  test("a link to selected photos shows only these, and their positions if the box is ticked", async (t) => {
    for (const [name, bytes] of photos("hut", 3, "2021:02:03"))
      await family.put(`/hike/${name}`, bytes);
    const page = await family.phoneOf("ann", t, "#/files/hike/");
    await page.getByRole("heading", { name: "3 February 2021" }).waitFor();
    await page.getByText("guessed").waitFor({ state: "detached" });
    await press(page, "Select");
    for (const name of ["hut-0.jpg", "hut-2.jpg"]) await tile(page, name).tap();
    assert.deepEqual([...(await unzipped(page, "Download")).keys()].sort(), [
      "hut-0.jpg",
      "hut-2.jpg",
    ]);
    assert.ok(await page.getByRole("button", { name: "Share…" }).first().isDisabled());
    await pressForSelection(page, "Share…");
    await page.getByLabel("Include where photos and videos were taken").check();
    const guest = await family.follow(t, await createLink(page));
    await page.getByText("Can view 2 files in /hike/, with positions").waitFor();
    await tile(guest, "hut-2.jpg").locator("img").waitFor();
    assert.doesNotMatch(await textOf(guest), /hut-1|may not/);
    const zip = await unzipped(guest, "Download all");
    assert.deepEqual(
      [...zip.values()].map((bytes) => bytes.includes(LATITUDE)),
      [true, true],
    );
  });

  test("a member who is allowed shares a photo, and the link follows it", async (t) => {
    await family.put("/bens/image.jpg", placeAt("2020:01:02 12:00:00"));
    const ann = await family.phoneOf("ann", t, "#/people");
    await press(ann, "Let someone share…");
    await ann.getByLabel("Folder").fill("/bens");
    await checkPage(ann);
    await press(ann, "Allow sharing");
    const permission = ann.getByRole("listitem").filter({ hasText: "Can share the files in" });
    await permission.waitFor();

    const ben = await family.phoneOf("ben", t, "#/files/bens/");
    await ben.getByRole("heading", { name: "2 January 2020" }).waitFor();
    await press(ben, "Select");
    await tile(ben, "image.jpg").tap();
    await pressForSelection(ben, "Share…");
    const link = await createLink(ben);
    await family.node.run("file", "mv", "/bens/image.jpg", "/bens/album/best.jpg");
    await family.put("/bens/image.jpg", placeAt("2020:01:03 12:00:00"));
    const guest = await family.follow(t, link);
    assert.deepEqual([...(await unzipped(guest, "Download all")).keys()], ["best.jpg"]);

    await goTo(ben, "#/");
    await navigate(ben, "Files", "Shared links");
    await ben.getByText("Can view /bens/album/best.jpg").waitFor();
    assert.equal(await ben.locator(".denied").count(), 0);

    await goTo(ann, "#/files/bens/");
    await ann.getByText(/Shared by a link: .*album\/best\.jpg/).waitFor();
    await checkPage(ann);
    await goTo(ann, "#/people");
    await permission.getByRole("button", { name: "Revoke…" }).click();
    await press(ann, "Revoke it");
    await ann.getByText("Shows nothing now").waitFor();
  });

  test("a link in a mount follows its folder, and not the name", async (t) => {
    await family.node.deploy("zfs");
    await family.node.run("zfs", "list", "--yes");
    await family.put("/zfs/notes/plan.txt", "abc");
    const page = await family.phoneOf("ann", t, "#/files/zfs/notes/");
    await press(page, "Share…");
    const link = await createLink(page);
    await family.node.run("file", "mv", "/zfs/notes", "/zfs/plans");
    await family.put("/zfs/notes/diary.txt", "somebody else's");
    const guest = await family.follow(t, link);
    await guest.getByText("plan.txt").first().waitFor();
    assert.equal(await guest.getByText("diary.txt").count(), 0);
  });

  test("the form names a file whose position cannot be removed", async (t) => {
    await family.put("/odd/fine.jpg", input("place.jpg"));
    await family.put("/odd/run.fit", "\x0e\x10\0\0\0\0\0\0.FIT".padEnd(512, "\0"));
    const page = await family.phoneOf("ann", t, "#/files/odd/");
    await press(page, "Share…");
    await page.getByText("The position cannot be removed from 1 file").waitFor();
    assert.match(await page.locator(".named").innerText(), /^run\.fit/);
  });
}
