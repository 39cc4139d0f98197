import assert from "node:assert/strict";
import { test } from "node:test";
import { SIZES, textOf } from "../../support/browser.ts";
import { goTo, press } from "../../support/capsules.ts";
import type { Family } from "../../support/family.ts";
import { checkPage } from "../../support/office.ts";
import { input, sample, tile } from "../../support/photos.ts";

const CLIP = input("clip.mp4");
const PHOTO = input("place.jpg");

export function viewing(family: Family): void {
  test("photos begin in the upper third, and Back closes the viewer", async (t) => {
    for (const name of ["a.jpg", "b.jpg", "more/c.jpg"])
      await family.put(`/photos/winter/${name}`, PHOTO);
    const page = await family.phoneOf("ann", t, "#/");
    await page.getByText("No backup has been made yet.").waitFor();
    assert.match(await textOf(page), /Photos.*Backup.*Entries in the log/s);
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
    await family.put("/live/IMG_1.HEIC", sample("tiles.heic"));
    await family.put("/live/IMG_1.MOV", CLIP);
    const page = await family.phoneOf("ben", t, "#/files/live/");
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
    assert.deepEqual(await family.tree("/live/"), []);
    await press(page, "Undo");
    await tile(page, "IMG_1.HEIC").getByText("Live").waitFor();
    assert.equal((await family.tree("/live/")).length, 2);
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
