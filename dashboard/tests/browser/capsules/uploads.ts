import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import type { Page, Route } from "playwright-core";
import { choose, ODD, press, type Shelf } from "../../support/capsules.ts";
import { checkAccess, checkWidth } from "../../support/checks.ts";

const MIB = 1 << 20;
const FILM = randomBytes(2.5 * MIB);
const SECOND_PIECE = new RegExp(`offset=${MIB}$`);

export function uploads(shelf: Shelf): void {
  test("a phone adds files and photos, and no photo replaces another", async (t) => {
    const page = await shelf.open(t, "#/files/trip/", "phone");
    await choose(page, [
      [ODD, "odd"],
      ["empty", ""],
      ["image.jpg", "1"],
      ["image.jpg", "2"],
    ]);
    await page.getByText("4 of 4 files added.").waitFor();
    await checkWidth(page, "uploads");
    await checkAccess(page, "uploads");
    await page.locator(".grid").waitFor();
    await press(page, "Options");
    const camera = await choose(page, [["image.jpg", "3"]], "Take a photo");
    assert.equal(await camera.getAttribute("capture"), "environment");
    await page.getByText("1 of 1 file added.").waitFor();
    await page.getByText("Added under a new name: image.jpg was taken.").waitFor();
    assert.deepEqual(await textsIn(shelf, "/trip/"), ["", "1", "2", "3", "odd"]);
    assert.equal(String(await shelf.get(`/trip/${ODD}`)), "odd");
  });

  test("dropped files are added, unless they are too many", async (t) => {
    const page = await shelf.open(t, "#/files/dropped/");
    await page.getByText("This folder is empty").waitFor();
    await page.evaluate(drop, 1_001);
    await page.getByText("at most 1,000 files can be queued").waitFor();
    await page.evaluate(drop, 2);
    await page.getByText("2 of 2 files added.").waitFor();
    await page.evaluate(drop, 2);
    await page.getByText("0 of 2 files added, 2 already there.").waitFor();
    assert.deepEqual(await textsIn(shelf, "/dropped/"), ["0", "1"]);
  });

  test("after lost answers, no byte is sent twice and no capsule is made twice", async (t) => {
    const page = await shelf.open(t, "#/files/lossy/");
    const offsets: number[] = [];
    page.on("request", (request) => {
      if (request.method() === "PUT") offsets.push(Number(request.url().split("offset=")[1]));
    });
    const loseAnswer = (route: Route) => route.fetch().then(() => route.abort());
    await page.route(SECOND_PIECE, loseAnswer);
    await onFinish(page, loseAnswer);
    await choose(page, [["film", FILM]]);
    await page.getByText("1 of 1 file added.").waitFor();
    assert.deepEqual(offsets, [0, MIB, 2 * MIB]);
    assert.deepEqual(await shelf.pathsIn("/lossy/"), ["/lossy/film"]);
    assert.ok(FILM.equals(await shelf.get("/lossy/film")));
  });

  test("a write that seemed lost and arrives late makes no second capsule", async (t) => {
    const page = await shelf.open(t, "#/files/late/");
    let held: { operation: string; input: object } | null = null;
    let hasArrived = false;
    await page.route("**/v1/call", async (route) => {
      const call = route.request().postDataJSON();
      if (call.operation === "action:camera.put.v1" && held === null) {
        held = call;
        return route.abort();
      }
      // The page has looked for its capsule in vain, and is about to begin again.
      if (call.operation === "query:capsule.upload.v1" && held !== null && !hasArrived) {
        await shelf.node.call(held.operation, held.input);
        hasArrived = true;
        return route.abort();
      }
      return route.continue();
    });
    await choose(page, [["photo", "bytes"]]);
    await page.getByText("1 of 1 file added.").waitFor();
    assert.ok(hasArrived);
    assert.deepEqual(await shelf.pathsIn("/late/"), ["/late/photo"]);
  });

  test("if another writer takes the path meanwhile, both capsules stay", async (t) => {
    const page = await shelf.open(t, "#/files/race/");
    await onFinish(page, (route) => shelf.put("/race/a", "theirs").then(() => route.continue()));
    await choose(page, [["a", "ours"]]);
    await page.getByText("Added under a new name").waitFor();
    assert.deepEqual(await textsIn(shelf, "/race/"), ["ours", "theirs"]);
  });

  test("an upload that is stopped leaves nothing, and the next one begins", async (t) => {
    const page = await shelf.open(t, "#/files/stopped/");
    await page.route(SECOND_PIECE, () => {});
    await choose(page, [
      ["film", FILM],
      ["note", "a"],
    ]);
    await page.getByText("1 MiB of 2.5 MiB").waitFor();
    await press(page, "Stop film");
    await page.getByText("1 of 1 file added.").waitFor();
    assert.deepEqual(await shelf.pathsIn("/stopped/"), ["/stopped/note"]);
  });

  test("while the node is dead, the list stays and an upload waits", async (t) => {
    await shelf.put("/dead/before", "a");
    const page = await shelf.open(t, "#/files/dead/", "phone");
    await page.locator(".files").getByText("before").waitFor();
    await page.route(SECOND_PIECE, (route) => shelf.node.kill().then(() => route.continue()), {
      times: 1,
    });
    await choose(page, [["film", FILM]]);
    await page.getByText("Interrupted at 1 MiB of 2.5 MiB.").waitFor();
    await page.locator(".old .files").getByText("before").waitFor();
    await shelf.node.up();
    await page.locator(".files").getByText("film").waitFor();
    assert.ok(FILM.equals(await shelf.get("/dead/film")));
  });
}

async function textsIn(shelf: Shelf, folder: string): Promise<string[]> {
  const contents = await Promise.all((await shelf.pathsIn(folder)).map((path) => shelf.get(path)));
  return contents.map(String).sort();
}

/** Lets `handle` deal with the calls that end an upload. */
async function onFinish(page: Page, handle: (route: Route) => Promise<void>): Promise<void> {
  await page.route("**/v1/call", (route) =>
    route.request().postData()?.includes("action:camera.put.v1") ? handle(route) : route.continue(),
  );
}

/** Runs in the page. */
function drop(files: number): void {
  const dataTransfer = new DataTransfer();
  for (let at = 0; at < files; at += 1) dataTransfer.items.add(new File([`${at}`], `${at}.txt`));
  document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true }));
}
