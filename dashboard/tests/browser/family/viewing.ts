import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { SIZES, textOf } from "../../support/browser.ts";
import { goTo, press } from "../../support/capsules.ts";
import type { Family } from "../../support/family.ts";
import { REPOSITORY } from "../../support/node.ts";
import { checkPage } from "../../support/office.ts";
import { input, placeAt, tile } from "../../support/photos.ts";

const CLIP = input("clip.mp4");
const PHOTO = input("place.jpg");

/** Taken on 5 March 2021, at 18:30. */
const HEIC = readFileSync(join(REPOSITORY, "crates/cli/tests/capsules/media/2021.heic"));

function clipAt(time: string): Buffer {
  const clip = Buffer.from(CLIP);
  clip.writeUInt32BE((Date.parse(time) - Date.UTC(1904, 0)) / 1_000, clip.indexOf("mvhd") + 8);
  return clip;
}

export function viewing(family: Family): void {
  test("photos begin in the upper third, and Back closes the viewer", async (t) => {
    for (const name of ["a.jpg", "b.jpg", "more/c.jpg"])
      await family.put(`/photos/winter/${name}`, PHOTO);
    const page = await family.phoneOf("ann", t, "#/");
    await page.getByRole("heading", { name: "Machines" }).waitFor();
    await goTo(page, "#/files/photos/winter/");
    for (const early of [tile(page, "b.jpg"), page.getByRole("link", { name: "Trash" })]) {
      const box = await early.boundingBox();
      assert.ok(box && box.y < SIZES.phone.height / 3, `it begins at ${box?.y} px`);
    }
    const viewer = page.getByRole("dialog");
    for (const close of [() => page.goBack(), () => press(page, "Close")]) {
      await tile(page, "b.jpg").tap();
      await press(page, "Next");
      await viewer.getByRole("img", { name: "a.jpg" }).waitFor();
      await close();
      await page.locator(".viewer").waitFor({ state: "detached" });
      assert.match(page.url(), /winter\/$/);
    }
    await page.goBack();
    await page.getByRole("heading", { name: "Machines" }).waitFor();
  });

  test("a member sees the warnings, but not what only an owner can do", async (t) => {
    const page = await family.phoneOf("ben", t, "#/");
    await page.getByText(/^\d warnings?$/).click();
    await page.getByText("Tell an owner.").first().waitFor();
    assert.doesNotMatch(await textOf(page), /First steps|althing backup|All is well/);
  });

  test("a video seeks, and gets a new address when its own has run out", async (t) => {
    await family.put("/films/clip.mp4", CLIP);
    const page = await family.phoneOf("ben", t, "#/");
    await page.route("**/v1/downloads/**", (route) => route.fulfill({ status: 403 }), { times: 1 });
    await goTo(page, "#/files/films/clip.mp4");
    await page.waitForFunction(() => document.querySelector("video")?.videoWidth === 96);
    const reached = await page.locator("video").evaluate(async (video: HTMLVideoElement) => {
      video.currentTime = 0.5;
      await new Promise((resolve) => video.addEventListener("seeked", resolve));
      return video.currentTime;
    });
    assert.equal(reached, 0.5);
  });

  test("a Live Photo is one tile that shows, plays, goes and comes back as a whole", async (t) => {
    await family.put("/live/IMG_1.HEIC", HEIC);
    await family.put("/live/IMG_1.MOV", clipAt("2021-03-05T17:29:59Z"));
    const page = await family.phoneOf("ben", t, "#/files/live/");
    await tile(page, "IMG_1.HEIC").getByText("Live").waitFor();
    await tile(page, "IMG_1.HEIC").locator("img").tap();
    assert.equal(await page.locator(".grid button").count(), 1);
    await page
      .getByRole("img", { name: "IMG_1.HEIC" })
      .evaluate((img: HTMLImageElement) => img.decode());
    await Promise.all([page.waitForResponse(/downloads.*MOV/), press(page, "Play Live Photo")]);
    // The button comes back at the end of the video.
    await page.getByText("Play Live Photo").waitFor();
    await press(page, "Delete");
    await page.getByText("0 pictures").waitFor();
    await page.getByText("Deleted IMG_1.HEIC and IMG_1.MOV.").waitFor();
    assert.deepEqual(await family.tree("/live/"), []);
    await press(page, "Undo");
    await tile(page, "IMG_1.HEIC").getByText("Live").waitFor();
    assert.equal((await family.tree("/live/")).length, 2);
  });

  test("deleting a photo keeps an unrelated video of the same name", async (t) => {
    await family.put("/counter/IMG_0001.JPG", PHOTO);
    await family.put("/counter/IMG_0001.MOV", CLIP);
    const page = await family.phoneOf("ben", t, "#/files/counter/");
    await page.getByText("1 picture, 1 video").waitFor();
    await page.getByRole("heading", { name: "4 July 2019" }).waitFor();
    await tile(page, "IMG_0001.JPG").tap();
    await press(page, "Delete");
    await page.getByText("Deleted IMG_0001.JPG.").waitFor();
    await page.getByRole("link", { name: "/counter/IMG_0001.MOV" }).waitFor();
    assert.deepEqual(await family.tree("/counter/"), ["/counter/IMG_0001.MOV"]);
  });

  test("a photo in two folders shows once, and moving or deleting it names the other copy", async (t) => {
    for (const folder of ["2011", "album"])
      await family.put(`/twice/${folder}/a.jpg`, placeAt("2011:11:11 11:11:11"));
    const page = await family.phoneOf("ann", t, "#/timeline/twice/");
    await page.getByRole("heading", { name: "11 November 2011" }).waitFor();
    const other = page.getByRole("link", { name: "/twice/album/a.jpg" });
    for (const button of ["Select", "Select all", "Move…"]) await press(page, button);
    await other.waitFor();
    await checkPage(page);
    for (const button of ["Cancel", "Stop selecting"]) await press(page, button);
    await tile(page, "a.jpg").tap();
    await page.getByText(/1 of 1 .* stored 2 times/).waitFor();
    await press(page, "Delete");
    await other.waitFor();
    assert.deepEqual(await family.tree("/twice/"), ["/twice/album/a.jpg"]);
  });

  test("hidden photos take a NAS's previews along", async (t) => {
    const names = ["@eaDir/a.jpg/XL.jpg", "@eaDir/b.jpg/XL.jpg", "a.jpg", "b.jpg"];
    for (const name of names) await family.put(`/nas/${name}`, PHOTO);
    const page = await family.phoneOf("ann", t, "#/files/nas/");
    for (const button of ["Select", "Select all", "Move…"]) await press(page, button);
    await page.getByLabel("Name of a subfolder").fill("/home/ann/nas");
    await press(page, "Move 2 files");
    await page.getByText("Moved 4 files.").waitFor();
    assert.deepEqual(await family.tree("/nas/"), []);
    assert.deepEqual(
      await family.tree("/home/ann/nas/"),
      names.map((name) => `/home/ann/nas/${name}`),
    );
  });

  test("hiding names a sidecar elsewhere, and restoring the folder leaves the photo private", async (t) => {
    await family.put("/apart/a.jpg", placeAt("2012:12:12 12:12:12"));
    await family.put("/apart/a.jpg", placeAt("2013:12:12 12:12:12"));
    await family.put("/apart/._a.jpg", "attributes");
    await family.node.run("file", "mv", "/apart/a.jpg", "/apart/best/");
    const page = await family.phoneOf("ann", t, "#/files/apart/best/");
    for (const button of ["Select", "Select all", "Move…"]) await press(page, button);
    await page.getByText("1 related file goes along").waitFor();
    await page.getByRole("link", { name: "/apart/._a.jpg" }).waitFor();
    await checkPage(page);
    await page.getByLabel("Name of a subfolder").fill("/home/ann/apart");
    await press(page, "Move 1 file");
    await page.getByText("Moved 2 files.").waitFor();

    const trash = await family.phoneOf("ann", t, "#/trash/apart/");
    await press(trash, "Restore all deleted files");
    await trash.getByText("Left 1 file in the trash").waitFor();
    assert.deepEqual(await family.tree("/apart/"), []);
    await trash.getByRole("button", { name: "Restore", exact: true }).click();
    await trash.getByText("Others would see it again in /apart/best/").waitFor();
    await checkPage(trash);
    assert.deepEqual(await family.tree("/apart/"), []);
    await press(trash, "Restore it anyway");
    await trash.getByText("The trash is empty").waitFor();
    assert.deepEqual(await family.tree("/apart/"), ["/apart/best/a.jpg"]);
  });

  test("an unrelated write fetches no tiles", async (t) => {
    await family.put("/calm/a.jpg", PHOTO);
    const page = await family.phoneOf("ben", t, "#/timeline/calm/");
    await page.getByRole("heading", { name: "4 July 2019" }).waitFor();
    // Signing in shows the home page, whose recent photos are a timeline too, and may come late.
    const isOfFolder = (body: string) => /media.timeline/.test(body) && body.includes('"/calm/"');
    for (const text of ["first", "second"]) {
      const checked = page.waitForResponse((it) => isOfFolder(it.request().postData() ?? ""));
      await family.put("/calm/notes.txt", text);
      const { output } = await (await checked).json();
      assert.deepEqual([output.summary, output.tiles], [undefined, []]);
    }
  });

  test("the owner's home page names no private file, by its new path or its old one", async (t) => {
    const from = "/slip/clinic.jpg";
    const to = "/home/ann/clinic.jpg";
    await family.put("/slip/open.jpg", PHOTO);
    await family.put(from, PHOTO);
    await family.callAs("ann", "action:capsule.move.v1", { from, to });
    t.after(() => family.callAs("ann", "action:capsule.remove.v1", { path: to }));
    const page = await family.open(t, "#/");
    await page.locator(".home img").first().waitFor();
    assert.doesNotMatch(await page.content(), /clinic/);
    await goTo(page, "#/log");
    await page.getByText(`moved ${from} to ${to}`).waitFor();
  });

  test("a damaged video and a RAW file get placeholders, and can be downloaded", async (t) => {
    const files = { "cut.mp4": "cannot play this video", "shot.cr3": "cannot show this picture" };
    for (const name of Object.keys(files)) await family.put(`/bad/${name}`, CLIP.subarray(0, 100));
    const page = await family.phoneOf("ben", t, "#/files/bad/");
    for (const [name, words] of Object.entries(files)) {
      await tile(page, name).getByText("no preview").tap();
      await page.getByText(words).waitFor();
      const [saved] = await Promise.all([page.waitForEvent("download"), press(page, "Download")]);
      assert.deepEqual([saved.suggestedFilename(), await saved.failure()], [name, null]);
      await page.goBack();
    }
  });

  test("a PDF shows page by page, and opens by its address", async (t) => {
    const page = await family.phoneOf("ben", t, "#/");
    await page.getByRole("heading", { name: "Machines" }).waitFor();
    await family.put(
      "/papers/letter.pdf",
      await page.pdf({ width: "4in", height: "1in", pageRanges: "1-2" }),
    );
    await goTo(page, "#/files/papers/letter.pdf");
    const first = await page.getByRole("img", { name: "Page 1" }).getAttribute("src");
    await press(page, "Next page");
    await page.getByText("Page 2 of 2").waitFor();
    await page.waitForFunction((before) => {
      const [sheet] = document.images;
      return sheet?.naturalWidth && sheet.src !== before;
    }, first);
    await checkPage(page);
    // The browser's own viewer would load its parts, which count as requests to others.
    await page.context().route("**/v1/downloads/**", (route) => route.fulfill({ body: "viewer" }));
    const [tab] = await Promise.all([
      page.context().waitForEvent("page"),
      press(page, "Open in a new tab"),
    ]);
    await tab.waitForURL(/letter\.pdf$/);
    const { headers } = await fetch(tab.url(), { method: "HEAD" });
    assert.equal(headers.get("content-type"), "application/pdf");
    assert.match(headers.get("content-disposition") ?? "", /^inline/);
  });
}
