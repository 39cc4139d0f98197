import assert from "node:assert/strict";
import { test } from "node:test";
import { goTo, ODD, ODD_SHOWN, press, type Shelf } from "../../support/capsules.ts";

export function trash(shelf: Shelf): void {
  test("a deleted file and an earlier version come back, and the rest is destroyed", async (t) => {
    await shelf.put(`/bin/${ODD}`, "deleted");
    await shelf.node.call("action:capsule.remove.v1", { path: `/bin/${ODD}` });
    await shelf.put("/bin/letter", "first");
    await shelf.put("/bin/letter", "the second");
    const page = await shelf.open(t, "#/files/bin/", "phone");
    await page.getByRole("link", { name: "Trash" }).click();
    await page.getByText(ODD_SHOWN).waitFor();
    await press(page, "Restore all deleted files");
    await page
      .getByText("Restored 1 file. 1 file skipped because a newer version exists.")
      .waitFor();
    assert.equal(String(await shelf.get(`/bin/${ODD}`)), "deleted");

    await page.getByRole("link", { name: "/bin/letter" }).click();
    await page.getByRole("heading", { name: "Earlier versions" }).waitFor();
    await press(page, "Restore this version");
    await page.getByText("10 bytes · replaced").waitFor();
    await page.getByText("The earlier version of letter is back.").waitFor();
    assert.ok(await page.getByRole("button", { name: "Restore this version" }).isDisabled());
    assert.equal(String(await shelf.get("/bin/letter")), "first");

    await goTo(page, "#/trash/bin/");
    await press(page, "Empty the trash…");
    await press(page, "Delete them permanently");
    await page.getByText("Permanently deleted 1 file.").waitFor();
    await page.getByText("The trash is empty").waitFor();
  });

  test("a deleted folder is one entry, and returns as it was", async (t) => {
    for (const name of ["a", "day/b", "unwanted"]) await shelf.put(`/shed/trip/${name}`, name);
    await shelf.node.call("action:capsule.remove.v1", { path: "/shed/trip/unwanted" });
    await shelf.node.call("action:folder.remove.v1", { path: "/shed/trip" });
    const page = await shelf.open(t, "#/trash/shed/", "phone");
    await page.getByText("2 files · 6 bytes · deleted").waitFor();
    assert.equal(await page.locator(".versions li").count(), 1);
    await press(page, "Restore folder");
    await page.getByText("Restored 2 files.").waitFor();
    await page.getByRole("link", { name: "/shed/trip/unwanted" }).waitFor();
    assert.equal(String(await shelf.get("/shed/trip/day/b")), "day/b");
  });
}
