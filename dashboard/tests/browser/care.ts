import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import type { World } from "../support/world.ts";

export function care(world: World): void {
  describe("care", () => {
    test("the Machines screen shows a backup as soon as it is made", async (t) => {
      const folder = mkdtempSync(join(tmpdir(), "althing-backups-"));
      t.after(() => rmSync(folder, { recursive: true }));
      const page = await world.open(world.home, "#/machines", "phone");
      t.after(() => page.context().close());
      await page.getByText("No backup has been made yet.").waitFor();
      await world.home.run("backup", folder, "--unencrypted");
      await page.getByText("but on the same disk as the data").waitFor();
      await page.getByRole("link", { name: "Backup", exact: true }).click();
      await page.getByText(`It is stored at ${folder}`).waitFor();
      await page.getByText("It is not encrypted.").waitFor();
    });

    test("the audit finds the changes of a path, with their grants", async (t) => {
      await world.home.put("/audited/one", "1");
      await world.home.put("/unaudited", "1");
      const page = await world.open(world.home, "#/care");
      t.after(() => page.context().close());
      await page.getByText("put /unaudited").waitFor();
      await page.getByLabel("Path").fill("/audited");
      await page.keyboard.press("Enter");
      const rows = page.locator(".rows li");
      await page.locator(".rows li:only-child").waitFor();
      assert.match(await rows.innerText(), /put \/audited\/one.*Under grant \d+ \(everything\)/s);
    });
  });
}
