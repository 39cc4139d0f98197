import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { pixelsIn } from "../../../src/capsules/pixels.ts";
import { takenAt } from "../../made-up/photos.ts";
import { picture } from "../../made-up/picture.ts";
import { choose, goTo, ODD, ODD_SHOWN, press, type Shelf } from "../../support/capsules.ts";
import { checkAccess, checkWidth } from "../../support/checks.ts";
import { closeViewer, find, sample, tile } from "../../support/photos.ts";

const JPEG = sample("progressive.jpg");

export function gallery(shelf: Shelf): void {
  test("the head of a picture tells its size, wherever it is cut", () => {
    const bytes = (file: Buffer, end?: number) => new Uint8Array(file.subarray(0, end)).buffer;
    const sizes = ["jpg", "png", "webp"].map((kind) => pixelsIn(bytes(sample(`turned-6.${kind}`))));
    assert.ok(sizes[0] && new Set(sizes).size === 1 && pixelsIn(bytes(sample("tiles.heic"))));
    const dated = takenAt(JPEG, "2024:07:01 12:30:00");
    for (let end = 0; end < 75; end += 1) {
      assert.equal(pixelsIn(bytes(dated, end)), null);
    }
  });

  test("a phone adds photos, sees them by day, deletes one and brings it back", async (t) => {
    const page = await shelf.open(t, "#/files/roll/", "phone");
    const photos: [string, Buffer][] = [
      ["a.jpg", takenAt(JPEG, "2023:05:02 08:00:00")],
      ["b.jpg", takenAt(JPEG, "2024:07:01 23:30:00")],
    ];
    await choose(page, photos, "Add photos");
    await tile(page, "a.jpg").locator("img").waitFor();
    await page.locator(".grid", { hasText: /1 Jul 2024.*2 May 2023/ }).waitFor();
    await checkWidth(page, "the grid");
    await checkAccess(page, "the grid");
    await tile(page, "b.jpg").tap();
    const viewer = page.getByRole("dialog");
    await viewer.getByRole("img", { name: "b.jpg" }).waitFor();
    await checkAccess(page, "the viewer");
    await swipeLeft(page);
    await viewer.getByRole("img", { name: "a.jpg" }).waitFor();
    const [saved] = await Promise.all([page.waitForEvent("download"), press(page, "Download")]);
    assert.deepEqual(readFileSync(await saved.path()), photos[0]?.[1]);
    await press(page, "Delete");
    await viewer.getByText("1 of 1 ·").waitFor();
    assert.deepEqual(await shelf.pathsIn("/roll/"), ["/roll/b.jpg"]);
    await press(page, "Undo");
    await viewer.getByText("2 of 2 ·").waitFor();
    await page.keyboard.press("ArrowLeft");
    await viewer.getByText("1 of 2 ·").waitFor();
    await page.keyboard.press("Escape");
    await page.locator(".grid button:focus", { hasText: "b.jpg" }).waitFor();
    await press(page, "Show as a list");
    await page.locator(".files").getByText("a.jpg").waitFor();
  });

  test("without a trash, the viewer asks before it deletes", async (t) => {
    await shelf.node.call("action:policy.set.v1", { prefix: "/final", policy: { trash: "off" } });
    await shelf.put("/final/a.png", picture());
    const page = await shelf.open(t, "#/files/final/");
    await tile(page, "a.png").press("Enter");
    await page.getByRole("dialog").waitFor();
    await page.keyboard.press("Delete");
    await press(page, "Delete it anyway");
    await page.getByText("Deleted a.png.").waitFor();
    assert.equal(await page.getByRole("button", { name: "Undo" }).count(), 0);
  });

  test("a guest sees and finds the pictures of one folder, and placeholders for bad ones", async (t) => {
    const huge = picture();
    huge.writeUInt32BE(2 ** 24, 16);
    await shelf.put(`/sea/${ODD}.png`, picture());
    await shelf.put("/sea/huge.png", huge);
    await shelf.put("/sea/script.jpg", '<svg xmlns="http://www.w3.org/2000/svg" onload="a=1"/>');
    await shelf.put("/secret/huge.png", picture());
    const grants = ["--role", "guest", "--prefix", "/sea"];
    const { token } = await shelf.node.run<{ token: string }>("token", "new", "aunt", ...grants);
    const address = `${shelf.node.address}/#token=${token}`;
    const page = await shelf.open(t, "#/", "phone", { page: async () => address });
    await tile(page, "huge.png").getByText("too large to show").waitFor();
    await tile(page, "script.jpg").getByText("cannot be shown").waitFor();
    await tile(page, ODD_SHOWN).locator("img").click();
    await page.getByRole("dialog").getByRole("img", { name: ODD_SHOWN }).waitFor();
    assert.equal(await page.getByRole("button", { name: "Delete" }).count(), 0);
    await closeViewer(page);
    await find(page, ".PNG");
    await page.locator(".results img").waitFor();
    await page.getByText("requires a model that is not installed").waitFor();
    assert.equal(await page.locator(".results li").count(), 2);
    await checkWidth(page, "a search");
    await checkAccess(page, "a search");
  });

  test("if no member draws pictures, the browser does", async (t) => {
    await shelf.put("/undrawn/a.jpg", JPEG);
    await shelf.put("/undrawn/b.heic", sample("tiles.heic"));
    const page = await shelf.open(t, "#/");
    const refusal = { status: 409, json: { error: { kind: "conflict", message: "no program" } } };
    await page.route("**/v1/call", (route) =>
      route.request().postDataJSON().operation === "query:media.thumbnail.v1"
        ? route.fulfill(refusal)
        : route.continue(),
    );
    await goTo(page, "#/files/undrawn/");
    await tile(page, "b.heic").getByText("cannot be shown").waitFor();
    await tile(page, "a.jpg").locator("img").click();
    await page.getByRole("dialog").getByRole("img", { name: "a.jpg" }).waitFor();
  });

  test("a search finds a Mac's umlaut, and words in another order", async (t) => {
    for (const name of ["Oma Mu\u0308ller", "Opa Mu\u0308ller"])
      await shelf.put(`/kin/${name}`, "a");
    const page = await shelf.open(t, "#/files/kin/");
    await find(page, "Müller oma");
    await page.locator(".results").getByText("Oma M").waitFor();
    assert.equal(await page.locator(".results li").count(), 1);
  });

  test("a search goes on behind an empty page, and adds the files that are near in meaning", async (t) => {
    const page = await shelf.open(t, "#/");
    const file = (path: string) => ({ path, size: 1, revision: 1, content_type: "text/plain" });
    const results = [0.5, 0.01].map((score) => ({ score, entry: file(`/about-${score}`) }));
    await page.route("**/v1/call", (route) => {
      const { operation, input } = route.request().postDataJSON();
      const output = {
        "query:vdfs.search.v1": input.after
          ? { entries: [file("/late")] }
          : { entries: [], next: "/k" },
        "query:models.list.v1": { models: [{ name: "embeddings", installed: true }] },
        "query:vdfs.search_similar.v1": { results },
      }[String(operation)];
      return output ? route.fulfill({ json: { output } }) : route.continue();
    });
    await find(page, ODD);
    for (const name of ["late", "about-0.5"])
      await page.locator(".results").getByText(name).waitFor();
    assert.equal(await page.locator(".results li").count(), 2);
    assert.equal(await page.getByLabel("Find files").inputValue(), ODD);
  });

  test("of many uploads, the failed ones show first, and one button tries them again", async (t) => {
    const page = await shelf.open(t, "#/files/heap/", "phone");
    const refusal = { status: 507, json: { error: { kind: "exhausted", message: "disk: full" } } };
    await page.route(/heap%2F2[01]\?/, (route) => route.fulfill(refusal), { times: 2 });
    await choose(
      page,
      Array.from({ length: 22 }, (_, at) => [`${at}`, "a"]),
    );
    await page.getByLabel("All uploads").waitFor();
    await page.getByText("20 of 22 files added, 2 failed.").waitFor();
    assert.match(await page.locator(".uploads li").first().innerText(), /disk: full/);
    await press(page, "Try all 2 again");
    await page.getByText("22 of 22 files added.").waitFor();
  });
}

async function swipeLeft(page: Page): Promise<void> {
  const session = await page.context().newCDPSession(page);
  for (const [type, touchPoints] of [
    ["touchStart", [{ x: 300, y: 300 }]],
    ["touchMove", [{ x: 100, y: 310 }]],
    ["touchEnd", []],
  ] as const) {
    await session.send("Input.dispatchTouchEvent", { type, touchPoints: [...touchPoints] });
  }
}
