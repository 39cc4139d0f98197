import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { firstPaint, SIZES, type Size, textOf, visitor } from "../support/browser.ts";
import { checkAccess, checkWidth } from "../support/checks.ts";
import { masthead } from "../support/navigation.ts";
import { HARMLESS, openIn, type World } from "../support/world.ts";

/** Pages with hostile names or a contract's forms, and words that show them complete. `screens.test.ts` has the rest. */
const PAGES: [hash: string, words: string][] = [
  ["#/", "leads"],
  ["#/programs/counter", "Use it"],
  ["#/actors/bank", "The actor was created."],
  ["#/log", "Changes per minute"],
];

export function everyPage(world: World): void {
  for (const size of Object.keys(SIZES) as Size[]) {
    describe(`on a ${size}`, () => {
      test("each page is whole, fits, and can be read out", async () => {
        const page = await world.open(world.home, "#/", size);
        for (const [hash, words] of PAGES) {
          await page.evaluate((to) => location.assign(to), hash);
          await page.getByText(words, { exact: false }).first().waitFor();
          await checkWidth(page, hash);
          await checkAccess(page, hash);
        }
        await page.context().close();
      });

      test("markup from elsewhere is text", async () => {
        const page = await world.open(world.home, "#/", size);
        const places: [hash: string, part: string][] = [
          ["#/", ".machine-strip"],
          ["#/log", ".rows"],
          ["#/actors/bank", "pre"],
          ["#/actors/bank", ".lines"],
        ];
        for (const [hash, part] of places) {
          await page.evaluate((to) => location.assign(to), hash);
          await page.locator(part).getByText("<img src=x").first().waitFor();
          assert.equal(await page.locator("#page img, #page script").count(), 0, hash);
        }
        await page.goto(`${world.home.address}/#/log`);
        await page.getByLabel("Search the log").fill("hacked");
        await page.locator(".rows a").first().click();
        await page.getByText("Outcome").waitFor();
        assert.ok((await textOf(page)).includes(JSON.stringify(HARMLESS).replace("\\\\u", "\\u")));
        assert.equal(await page.evaluate("window.hacked"), undefined);
        await page.context().close();
      });
    });
  }

  test("the first paint waits for one answer of the node, and for no further script", async () => {
    const context = await visitor(world.browser, "phone");
    const page = await openIn(context, world.home);
    const shell = await (await page.request.get(world.home.address)).text();
    await page.route(/\/(v1|assets)\//, async (route) => {
      const request = route.request();
      const isInShell = shell.includes(new URL(request.url()).pathname);
      // All other requests stay unanswered.
      if (isInShell || request.postData()?.includes("query:access.key.v1")) await route.fallback();
    });
    await page.reload({ waitUntil: "commit" });
    await masthead(page).waitFor();
    assert.ok((await page.evaluate(firstPaint)) > 0);
    await context.close();
  });

  test("the keyboard is enough", async () => {
    const page = await world.open(world.home);
    await page.keyboard.press("Tab");
    await page.keyboard.press("Enter");
    assert.equal(await page.evaluate(() => document.activeElement?.localName), "main");
    await page.locator("nav a", { hasText: "Log" }).focus();
    await page.keyboard.press("Enter");
    await page.locator("figcaption").waitFor();
    assert.equal(await page.evaluate(() => document.activeElement?.textContent), "Log");
    const chart = page.getByRole("slider");
    await chart.focus();
    const before = await chart.getAttribute("aria-valuetext");
    await page.keyboard.press("ArrowLeft");
    assert.notEqual(await chart.getAttribute("aria-valuetext"), before);
    await page.context().close();
  });
}
