import assert from "node:assert/strict";
import { test } from "node:test";
import { goTo, ODD, ODD_SHOWN, press, type Shelf } from "../../support/capsules.ts";

export function trash(shelf: Shelf): void {
  test("a deleted file and an earlier version come back, and the rest is destroyed", async (t) => {
    await shelf.put(`/bin/${ODD}`, "deleted");
    await shelf.node.call("action:capsule.remove.v1", { path: `/bin/${ODD}` });
    await shelf.put("/bin/letter", "first");
    await shelf.put("/bin/letter", "the second");
    const page = await shelf.open(t, "#/capsules/bin/", "phone");
    await page.getByRole("link", { name: "Trash" }).click();
    await page.getByText(ODD_SHOWN).waitFor();
    await press(page, "Bring all deleted files back");
    await page.getByText("Brought back 1 file. 1 file with newer content stayed.").waitFor();
    assert.equal(String(await shelf.get(`/bin/${ODD}`)), "deleted");

    await page.getByRole("link", { name: "/bin/letter" }).click();
    await page.getByRole("heading", { name: "Earlier versions" }).waitFor();
    await press(page, "Go back to it");
    await page.getByText("10 bytes · replaced").waitFor();
    assert.equal(String(await shelf.get("/bin/letter")), "first");

    await goTo(page, "#/trash/bin/");
    await press(page, "Empty the trash…");
    await press(page, "Destroy them");
    await page.getByText("Destroyed 1 file.").waitFor();
    await page.getByText("Nothing lies here.").waitFor();
  });
}
