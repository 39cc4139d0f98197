// Files as a family has them, and the steps of a person in a grid.

import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { press } from "./capsules.ts";
import { REPOSITORY } from "./node.ts";

export function input(name: string): Buffer {
  return readFileSync(join(REPOSITORY, "dashboard/tests/inputs", name));
}

export function sample(name: string): Buffer {
  return readFileSync(join(REPOSITORY, "packages/tasks/photo-thumbnails/tests/pictures", name));
}

/** 48° 51′ 27″, as the Exif data of `place.jpg` has it. */
export const LATITUDE = Buffer.from("000000300000000100000033000000010000001b00000001", "hex");

/** A photo with a position, taken at a time like `2019:07:04 12:00:00`. */
export function placeAt(time: string): Buffer {
  const photo = input("place.jpg");
  photo.write(time, photo.indexOf("2019:07:04"));
  return photo;
}

export function tile(page: Page, name: string): Locator {
  return page.locator(".grid").getByRole("button", { name });
}

/** Closing is a step back in the history. Until that ends, the grid may still take the focus. */
export async function closeViewer(page: Page): Promise<void> {
  await press(page, "Close");
  await page.locator("dialog.viewer").waitFor({ state: "detached" });
  await page.locator(".grid button:focus").waitFor();
}

export async function find(page: Page, text: string): Promise<void> {
  await page.getByLabel("Find files").fill(text);
  await page.keyboard.press("Enter");
}

export function pressForSelection(page: Page, name: string): Promise<void> {
  return page.getByRole("region", { name: "Selection" }).getByRole("button", { name }).click();
}

/** Presses `button`, and unpacks the ZIP that comes. Gives the files by their names. */
export async function unzipped(page: Page, button: string): Promise<Map<string, Buffer>> {
  const [saved] = await Promise.all([page.waitForEvent("download"), press(page, button)]);
  const dir = mkdtempSync(join(tmpdir(), "althing-zip-"));
  try {
    execFileSync("python3", ["-m", "zipfile", "-e", await saved.path(), dir]);
    const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((it) =>
      it.isFile(),
    );
    return new Map(
      files.map(({ parentPath, name }) => [name, readFileSync(join(parentPath, name))]),
    );
  } finally {
    rmSync(dir, { recursive: true });
  }
}
