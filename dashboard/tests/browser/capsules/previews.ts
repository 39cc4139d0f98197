import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { picture } from "../../made-up/picture.ts";
import { goTo, press, pretend, type Shelf } from "../../support/capsules.ts";

const SCRIPT = `<svg xmlns="http://www.w3.org/2000/svg"><script>localStorage.hacked=1</script></svg>`;

export function previews(shelf: Shelf): void {
  test("a picture shows before and after its transform, and follows the policy", async (t) => {
    const page = await shelf.open(t, "#/files/photos/board.png");
    const sides = [
      ["Original", "128 × 64", picture()],
      ["After resize", "64 × 32", await shelf.get("/photos/board.png")],
    ] as const;
    for (const [name, pixels, bytes] of sides) {
      const side = page.getByRole("region", { name });
      await side.getByText(pixels).waitFor();
      await side.getByText(`${bytes.length} bytes`).waitFor();
      const [saved] = await Promise.all([
        page.waitForEvent("download"),
        side.getByText("Download").click(),
      ]);
      assert.equal(saved.suggestedFilename(), "board.png");
      assert.deepEqual(readFileSync(await saved.path()), bytes);
    }
    await shelf.setPolicy("/photos", "resize", { args: { width: "32" } });
    await page.getByText("32 × 16 pixels").waitFor();
  });

  test("a transform that fails shows its reason", async (t) => {
    await shelf.put("/photos/cut.png", picture().subarray(0, 50));
    const page = await shelf.open(t, "#/files/photos/cut.png", "phone");
    await page
      .getByRole("alert")
      .getByText(/transform resize: \w+/)
      .waitFor();
    await goTo(page, "#/files/photos/");
    await page.getByText("a transform failed").waitFor();
  });

  test("previews are bounded, and downloads are not", async (t) => {
    await shelf.put("/large/text", "€".repeat(1 << 20));
    await shelf.put("/large/picture.png", Buffer.alloc((24 << 20) + 1));
    const page = await shelf.open(t, "#/files/large/text");
    await page.getByText("This is only the beginning.").waitFor();
    assert.equal(await page.locator("pre").innerText(), "€".repeat((16 << 10) / 3));
    await shelf.put("/large/text", Buffer.of(0xff));
    await page.getByText("This kind of file has no preview.").waitFor();
    await goTo(page, "#/files/large/picture.png");
    await page.getByText("Pictures over 24 MiB have no preview.").waitFor();
    await pretend(page, { size: 2 ** 30 + 1 });
    await goTo(page, "#/files/large/text");
    await page.getByText("1 GiB", { exact: true }).waitFor();
    const [saved] = await Promise.all([page.waitForEvent("download"), press(page, "Download")]);
    assert.ok(
      saved.url().startsWith(`${shelf.node.address}/v1/downloads/`),
      "the browser streams it",
    );
  });

  test("a script in a capsule never runs, not even from the address of its download", async (t) => {
    const page = await shelf.open(t, "#/files");
    const tab = await page.context().newPage();
    for (const [name, words] of [
      ["a.svg", SCRIPT],
      ["a.png", "cannot show this file"],
      ["a.html", SCRIPT],
    ] as const) {
      await shelf.put(`/scripts/${name}`, SCRIPT);
      await goTo(page, `#/files/scripts/${name}`);
      await page.getByText(words).waitFor();
      const [saved] = await Promise.all([page.waitForEvent("download"), press(page, "Download")]);
      await assert.rejects(tab.goto(saved.url()), /Download is starting|ERR_ABORTED/);
    }
    assert.equal(await page.evaluate(() => localStorage.hacked), undefined);
  });
}
