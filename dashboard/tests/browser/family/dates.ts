import assert from "node:assert/strict";
import { test } from "node:test";
import { goTo, press } from "../../support/capsules.ts";
import type { Family } from "../../support/family.ts";
import { checkPage } from "../../support/office.ts";
import { find, input, pressForSelection, sample, tile } from "../../support/photos.ts";

export function dates(family: Family): void {
  test("a date from a file's name shows as a guess", async (t) => {
    await family.put("/chat/IMG-20181018-WA0007.jpg", sample("progressive.jpg"));
    const page = await family.phoneOf("ben", t, "#/files/chat/");
    await page.locator(".grid", { hasText: /18 October 2018date guessed/ }).waitFor();
    await tile(page, "WA0007").tap();
    await page.getByText("guessed from the file's name").waitFor();
  });

  test("a timeline spans subfolders, a guess is corrected, and the search finds the date", async (t) => {
    await family.put("/archive/old/wedding.jpg", input("1965.jpg"));
    await family.put("/archive/new/paris.jpg", input("place.jpg"));
    await family.put("/archive/scans/gran.jpg", sample("progressive.jpg"));
    const page = await family.phoneOf("ben", t, "#/files/archive/");
    await page.getByRole("link", { name: "Timeline" }).tap();
    await page
      .locator(".grid", { hasText: /date guessed.*gran.*4 Jul 2019paris.*1965wedding/ })
      .waitFor();
    await tile(page, "gran.jpg").tap();
    await page.getByText("guessed from the upload").waitFor();
    await press(page, "Details");
    await press(page, "Change the date…");
    await page.getByLabel("Taken on").fill("1950-03-02");
    // In the field, this key must not delete the photo.
    await page.keyboard.press("Delete");
    await page.getByLabel("Taken on").fill("1950-03-02");
    await checkPage(page);
    await press(page, "Save the date");
    await page.locator(".viewer-title", { hasText: /^2 March 19503 of 3 · gran.jpg$/ }).waitFor();
    await page.goBack();
    await find(page, "March 1950");
    await page.getByText("To find pictures by date, write it like").waitFor();
    await find(page, "1950-03-02");
    const dated = page.getByRole("region", { name: "By date" });
    await dated.getByText("gran.jpg").waitFor();
    assert.equal(await dated.locator("li").count(), 1);

    await goTo(page, "#/timeline/archive/");
    await press(page, "Select");
    await press(page, "Select all");
    await pressForSelection(page, "Date…");
    await press(page, "Use the file's own date");
    await page.getByText("date guessed").waitFor();
  });
}
