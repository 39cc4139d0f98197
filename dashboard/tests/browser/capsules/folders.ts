import assert from "node:assert/strict";
import { test } from "node:test";
import { to } from "../../../src/route.ts";
import { SIZES, type Size } from "../../support/browser.ts";
import { choose, goTo, ODD, ODD_SHOWN, press, type Shelf } from "../../support/capsules.ts";
import { checkAccess, checkWidth } from "../../support/checks.ts";
import { offered } from "../../support/navigation.ts";

/** Each page, and words that are there once it is complete. */
const PAGES: [hash: string, words: string][] = [
  ["#/files", ODD_SHOWN],
  ["#/files/photos/board.png", "64 × 32 pixels"],
  ["#/policies", "resize runs with width 64."],
  [to.capsule(`/${ODD}/${ODD}`), "Download"],
  ["#/store", "Free space"],
  ["#/datasets", "No datasets yet"],
];

export function folders(shelf: Shelf): void {
  for (const size of Object.keys(SIZES) as Size[]) {
    test(`on a ${size}, each page is whole, fits, and can be read out`, async (t) => {
      const page = await shelf.open(t, "#/", size);
      await page.emulateMedia({ colorScheme: size === "phone" ? "dark" : "light" });
      for (const [hash, words] of PAGES) {
        await goTo(page, hash);
        await page.getByText(words).waitFor();
        await checkWidth(page, hash);
        await checkAccess(page, hash);
      }
      const menu = page.getByRole("navigation", { name: "Pages", exact: true });
      assert.ok(await menu.evaluate((bar) => bar.scrollWidth <= bar.clientWidth));
    });
  }

  test("odd names are text, and the keyboard follows their links", async (t) => {
    await shelf.put("/gap//a", "behind two slashes");
    const page = await shelf.open(t, "#/files");
    for (const name of [`${ODD_SHOWN} 1 file`, "bytes"])
      await page.getByRole("link", { name }).press("Enter");
    assert.equal(await page.locator("pre").innerText(), ODD_SHOWN);
    assert.equal(await page.locator("#page img").count(), 0);
    await page.getByLabel("Parent folders").getByText("Files").press("Enter");
    for (const name of ["gap 1 file", "(no name) 1 file", "bytes"])
      await page.getByRole("link", { name }).press("Enter");
    await page.getByText("behind two slashes").waitFor();
  });

  test("a folder fills while it is open, and has pages", async (t) => {
    const page = await shelf.open(t, "#/files/many/");
    await page.getByText("This folder is empty").waitFor();
    for (let name = 10; name <= 60; name += 1) await shelf.put(`/many/${name}.txt`, "");
    await page.getByRole("link", { name: "Next page" }).click();
    await page.getByText("60.txt").waitFor();
    assert.equal(await page.locator(".files li").count(), 1);
    await page.getByRole("link", { name: "First page" }).click();
    await page.getByText("59.txt").waitFor();
  });

  test("subfolders come first, wherever their names sort", async (t) => {
    await shelf.put("/many/zsub/a.txt", "");
    const page = await shelf.open(t, "#/files/many/");
    const subfolder = page.getByRole("link", { name: "zsub" });
    await subfolder.waitFor();
    await page.getByRole("link", { name: "Next page" }).click();
    await page.getByText("60.txt").waitFor();
    await subfolder.waitFor({ state: "detached" });
  });

  test("renaming replaces nothing, and removing asks first", async (t) => {
    for (const name of ["a", "b"]) await shelf.put(`/notes/${name}`, name);
    const page = await shelf.open(t, "#/files/notes/a", "phone");
    await press(page, "Rename…");
    await page.getByLabel("New name").fill("b");
    await press(page, "Rename it");
    await page.getByText("That name is taken.").waitFor();
    for (const [typed, said] of [
      ["   ", "need a name"],
      ["Insurance 03/2024.pdf", "moves into the folder /notes/Insurance 03/"],
    ] as const) {
      await page.getByLabel("New name").fill(typed);
      await page.getByText(said).waitFor();
    }
    await page.getByLabel("New name").fill("c");
    await press(page, "Rename it");
    await page.getByRole("heading", { name: "c", exact: true }).waitFor();
    for (const button of ["Remove…", "Keep it", "Remove…"]) await press(page, button);
    assert.deepEqual(await shelf.pathsIn("/notes/"), ["/notes/b", "/notes/c"]);
    await press(page, "Remove it");
    await page.getByRole("heading", { name: "notes" }).waitFor();
    assert.deepEqual(await shelf.pathsIn("/notes/"), ["/notes/b"]);
    assert.equal(String(await shelf.get("/notes/b")), "b");
    await page.goBack();
    await page.getByText("There is no file at this path.").waitFor();
    await goTo(page, to.log);
    for (const words of [
      "put the file /notes/b",
      "moved /notes/a to /notes/c",
      "deleted /notes/c",
    ]) {
      await page.getByText(words).waitFor();
    }
  });

  test("a token for one folder opens on it, and is told the grants for the rest", async (t) => {
    const { node } = shelf;
    await shelf.setPolicy("/phone", "uppercase");
    const grants = ["--role", "writer", "--prefix", "/phone"];
    const { token } = await node.run<{ token: string }>("token", "new", "phone", ...grants);
    const signedIn = { page: async () => `${node.address}/#token=${token}` };
    const page = await shelf.open(t, "#/", "phone", signedIn);
    await page.getByRole("heading", { name: "phone" }).waitFor();
    assert.deepEqual(await offered(page), ["Files", "Phones and computers"]);
    await page.getByText("This folder is empty").waitFor();
    await choose(page, [["a.txt", "secret"]]);
    await page.locator(".files").getByText("a.txt").click();
    await page.getByText("You may not read the original.").waitFor();
    assert.equal(await page.locator("pre").innerText(), "SECRET");
    assert.equal(await page.locator(".old, .notice").count(), 0);
    await page.goto(`${node.address}/#/files/other/`);
    await page.getByText("You may not see this list.").waitFor();
  });

  test("a guest of two albums sees these, and no way to change them", async (t) => {
    const { node } = shelf;
    const grants = ["--role", "guest", "--prefix", "/albums/sea"];
    const { token } = await node.run<{ token: string }>("token", "new", "gran", ...grants);
    await node.run("grant", "gran", "sys/get|list", "--prefix", "/albums/snow");
    const page = await shelf.open(t, "#/", "phone", {
      page: async () => `${node.address}/#token=${token}`,
    });
    await page.getByText("albums/sea").waitFor();
    await page.getByText("albums/snow").click();
    await page.getByText("This folder is empty").waitFor();
    assert.equal(await page.getByText(/Add files|Trash|may not/).count(), 0);
  });
}
