import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { choose, goTo, press } from "../../support/capsules.ts";
import type { Family } from "../../support/family.ts";
import { checkPage } from "../../support/office.ts";
import { input, placeAt, tile } from "../../support/photos.ts";

const PHOTO = input("place.jpg");

async function typeNewPath(page: Page, path: string): Promise<void> {
  await press(page, "Options");
  await press(page, "Rename or move…");
  await page.getByLabel("New name").fill(path);
}

export function tidying(family: Family): void {
  test("choosing photos again adds only the missing ones", async (t) => {
    // All have one size, and take more than one piece to hash.
    const photo = (second: number) =>
      Buffer.concat([placeAt(`2020:01:01 00:00:0${second}`), Buffer.alloc(1 << 20)]);
    await family.put("/again/a.jpg", photo(1));
    await family.put("/again/renamed.jpg", photo(2));
    await family.put("/again/c.jpg", photo(9));
    const page = await family.phoneOf("ben", t, "#/files/again/");
    const chosen = ["a", "b", "c", "d"].map((name, at): [string, Buffer] => [
      `${name}.jpg`,
      photo(at + 1),
    ]);
    await choose(page, chosen, "Add photos");
    await page.getByText("2 of 4 files added, 2 already there.").waitFor();
    await choose(page, chosen, "Add photos");
    await page.getByText("0 of 4 files added, 4 already there.").waitFor();
    assert.equal((await family.tree("/again/")).length, 5);
  });

  test("a photo that has left a camera folder returns only on purpose", async (t) => {
    const page = await family.phoneOf("ben", t, "#/files/roll/");
    const photo = placeAt("2020:02:02 10:00:00");
    await choose(page, [["a.jpg", photo]]);
    await press(page, "Make it a camera folder");
    await page.getByText("is now a camera folder.").waitFor();
    await family.node.run("file", "rm", "/roll/a.jpg");
    await choose(page, [["renamed.jpg", photo]], "Add photos");
    await page.getByText("0 of 1 file added, 1 left out.").waitFor();
    assert.deepEqual(await family.tree("/roll/"), []);
    await checkPage(page);
    await press(page, "Add again: renamed.jpg");
    await page.getByText("1 of 1 file added.").waitFor();
    assert.deepEqual(await family.tree("/roll/"), ["/roll/renamed.jpg"]);
    for (const button of ["Options", "Make it an ordinary folder…", "Make it ordinary"])
      await press(page, button);
    await page.getByText("It is an ordinary folder now.").waitFor();
  });

  test("a folder is renamed with its subfolders, replaces nothing, and goes to the trash", async (t) => {
    for (const path of ["/trip/a.jpg", "/trip/day/b.jpg", "/taken/day/b.jpg"])
      await family.put(path, PHOTO);
    const page = await family.phoneOf("ben", t, "#/files/trip/");
    await typeNewPath(page, "trip//inner");
    await page.getByText("Each folder in the path needs a name.").waitFor();
    await page.getByLabel("New name").fill("taken");
    await press(page, "Move the folder");
    await page
      .getByText("Nothing was moved, because /taken/day/b.jpg would be replaced.")
      .waitFor();
    await page.getByLabel("New name").fill("Rome");
    await press(page, "Move the folder");
    await page.getByRole("heading", { name: "Rome" }).waitFor();
    assert.deepEqual(await family.tree("/Rome/"), ["/Rome/a.jpg", "/Rome/day/b.jpg"]);
    assert.deepEqual(await family.tree("/trip/"), []);

    await press(page, "Options");
    await press(page, "Delete the folder…");
    await page.getByText("Delete 2 files in /Rome/").waitFor();
    await family.put("/Rome/day/b.jpg", "newer than the question");
    await press(page, "Delete 2 files");
    await page.getByText("Deleted 1 of 2 files.").waitFor();
    assert.match(await page.locator(".named").innerText(), /^\/Rome\/day\/b\.jpg/);
    await page.getByRole("link", { name: "Trash", exact: true }).tap();
    await page.locator(".versions li", { hasText: "a.jpg" }).locator("img").waitFor();
    await checkPage(page);
  });

  test("a folder is merged into another one only after a warning", async (t) => {
    for (const path of ["/party/a.jpg", "/shown/b.jpg"]) await family.put(path, PHOTO);
    const page = await family.phoneOf("ben", t, "#/files/party/");
    await typeNewPath(page, "shown");
    await press(page, "Move the folder");
    await page.getByText("Nothing was moved, because /shown/ has files already.").waitFor();
    assert.deepEqual(await family.tree("/shown/"), ["/shown/b.jpg"]);
    await press(page, "Merge the folders");
    await page.getByRole("heading", { name: "shown" }).waitFor();
    assert.deepEqual(await family.tree("/shown/"), ["/shown/a.jpg", "/shown/b.jpg"]);
  });

  test("a folder moves below a shared one only after a warning", async (t) => {
    for (const path of ["/clinic/a.jpg", "/feast/b.jpg"]) await family.put(path, PHOTO);
    await family.node.call("action:share.create.v1", { folder: "/feast" });
    const page = await family.phoneOf("ben", t, "#/files/clinic/");
    await typeNewPath(page, "feast/more");
    await page.getByRole("button", { name: "Move the folder" }).dblclick({ delay: 100 });
    await page.getByText("a link shares the new place").waitFor();
    assert.deepEqual(await family.tree("/feast/"), ["/feast/b.jpg"]);
    await checkPage(page);
    await press(page, "Move and share");
    await page.getByRole("heading", { name: "more" }).waitFor();
    assert.deepEqual(await family.tree("/feast/"), ["/feast/b.jpg", "/feast/more/a.jpg"]);
  });

  test("photos that are added to the timeline of all files go to /photos", async (t) => {
    const page = await family.phoneOf("ben", t, "#/timeline/");
    await choose(page, [["added.jpg", placeAt("2020:02:02 00:00:00")]], "Add photos");
    await page.getByText("1 of 1 file added.").waitFor();
    assert.ok((await family.tree("/photos/")).includes("/photos/added.jpg"));
  });

  test("a file that appears during a move is not replaced, and the person hears of it on any page", async (t) => {
    for (const name of ["a", "b"]) await family.put(`/race/${name}`, "ours");
    const page = await family.phoneOf("ben", t, "#/files/race/");
    await page.route("**/v1/call", async (route) => {
      if (route.request().postDataJSON().input.to === "/race/won/b") {
        await family.put("/race/won/b", "theirs");
        await goTo(page, "#/");
        await page.getByRole("heading", { name: "Machines" }).waitFor();
      }
      await route.continue();
    });
    for (const button of ["Select", "Select all", "Move…"]) await press(page, button);
    await page.getByLabel("Name of a subfolder").fill("won");
    await press(page, "Move 2 files");
    await page.getByText("Moved 1 of 2 files.").waitFor();
    assert.deepEqual(await family.tree("/race/"), ["/race/b", "/race/won/a", "/race/won/b"]);
    assert.equal(String(await family.get("/race/won/b")), "theirs");
  });

  test("deleting many says if there is no trash", async (t) => {
    await family.node.call("action:policy.set.v1", {
      prefix: "/mixed/final",
      policy: { trash: "off" },
    });
    for (const name of ["a.jpg", "b.jpg", "final/c.jpg"])
      await family.put(`/mixed/${name}`, Buffer.concat([PHOTO, Buffer.from(name)]));
    const page = await family.phoneOf("ben", t, "#/timeline/mixed/");
    await press(page, "Select");
    for (const name of ["b.jpg", "c.jpg"]) await tile(page, name).tap();
    await press(page, "Delete…");
    await page.getByText("There is no trash for 1 file").waitFor();
    await press(page, "Delete 2 files");
    await page.getByText("Deleted 2 files.").waitFor();
    assert.deepEqual(await family.tree("/mixed/"), ["/mixed/a.jpg"]);
  });

  test("a hidden photo takes the files that describe it along", async (t) => {
    await family.put("/export/x.jpg", PHOTO);
    for (const name of ["x.jpg.json", "x.xmp", "y.jpg.json"])
      await family.put(`/export/${name}`, "{}");
    const page = await family.phoneOf("ann", t, "#/timeline/export/");
    await press(page, "Select");
    await press(page, "Select all");
    await press(page, "Move…");
    await page.getByLabel("Name of a subfolder").fill("/home/ann/export");
    await press(page, "Move 1 file");
    await page.getByText("Moved 3 files.").waitFor();
    assert.deepEqual(await family.tree("/export/"), ["/export/y.jpg.json"]);
  });

  test("a private folder is not opened by a move, nor emptied by the owner", async (t) => {
    for (const text of ["draft", "final"]) await family.put("/home/desk/diary", text);
    await family.node.run("file", "snapshot", "take", "/home/desk", "monday");
    const page = await family.phoneOf("ann", t, "#/files/home/desk/");
    await typeNewPath(page, "/home/ann/desk");
    await press(page, "Move the folder");
    await page.getByText("The snapshot monday").waitFor();
    await page.getByRole("link", { name: "Open /home/ann/desk/" }).tap();
    await page.getByRole("link", { name: "diary" }).waitFor();
    await typeNewPath(page, "/desk");
    const refusal = page.getByText("the new place is less private than /home/ann");
    await press(page, "Move the folder");
    await refusal.waitFor();
    await goTo(page, "#/files/home/");
    await page.getByRole("heading", { name: "home" }).waitFor();
    await typeNewPath(page, "people");
    await press(page, "Move the folder");
    await refusal.waitFor();
    for (const folder of ["/desk/", "/people/"]) assert.deepEqual(await family.tree(folder), []);

    await family.callAs("ann", "action:capsule.remove.v1", { path: "/home/ann/desk/diary" });
    // The diary's draft is hidden with it, so only this old list is in the open.
    for (const text of ["butter", "milk"]) await family.put("/home/list", text);
    const owner = await family.open(t, "#/trash/home/", "phone");
    await press(owner, "Empty the trash…");
    await owner.getByText("Permanently delete 1 file (6 bytes)").waitFor();
    await owner.getByText("The trash of these private folders stays: /home/ann").waitFor();
  });
}
