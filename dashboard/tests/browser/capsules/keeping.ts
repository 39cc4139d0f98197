import assert from "node:assert/strict";
import { test } from "node:test";
import { goTo, ODD, ODD_SHOWN, press, type Shelf } from "../../support/capsules.ts";

export function keeping(shelf: Shelf): void {
  const { node } = shelf;

  test("a person takes a snapshot, sees the changes since, and rolls back", async (t) => {
    const page = await shelf.open(t, "#/datasets", "phone");
    await page.getByText("No datasets yet").waitFor();
    await node.deploy("zfs");
    await node.run("zfs", "list", "--yes");
    await shelf.put(`/zfs/notes/${ODD}`, "abc");
    await page.getByRole("link", { name: "notes 1 file, 3 bytes" }).click();
    await page.getByLabel("Name of a new snapshot").fill("monday");
    await press(page, "Take a snapshot");
    await page.getByText("See changes or roll back").click();
    await page.getByText("Nothing has changed since this snapshot.").waitFor();
    await node.call("action:capsule.remove.v1", { path: `/zfs/notes/${ODD}` });
    await page.getByText(`${ODD_SHOWN} removed`).waitFor();
    await press(page, "Roll back…");
    await press(page, "Roll back");
    await page.getByText("Nothing has changed since this snapshot.").waitFor();
    assert.equal(String(await shelf.get(`/zfs/notes/${ODD}`)), "abc");
    await goTo(page, "#/programs/zfs");
    await page.getByText("It holds 1 file, 3 bytes in total.").waitFor();
  });

  test("a capsule says where it lies, and the store names a program that fails", async (t) => {
    await node.deploy("placement");
    const policy = { placement: { program: "placement", args: { scheme: "2+1" } } };
    await node.call("action:policy.set.v1", { prefix: "/coded", policy });
    await shelf.put("/coded/a.txt", "one node cannot keep three shards");
    const page = await shelf.open(t, "#/files/coded/a.txt", "phone");
    await page.getByText("Technical details").click();
    await page.getByText("The program placement decides with scheme 2+1.").waitFor();
    await page.getByText("Where it is stored").click();
    await page.getByText(/1 full copy\. This is the default, because .* 2\+1/).waitFor();
    await page.getByText("copy: 1 chunk").waitFor();
    await goTo(page, "#/store");
    await page.getByText("All files are intact.").waitFor();
    await page.getByText("The placement program placement failed for 1 file").waitFor();
  });
}
