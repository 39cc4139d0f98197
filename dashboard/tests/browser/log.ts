import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { World } from "../support/world.ts";

const MANY = 600;
const ROWS_MAX = 500;

export function log(world: World): void {
  describe("the log", () => {
    test("it follows, and the person keeps their place", async () => {
      const page = await world.open(world.home, "#/log");
      const search = page.getByLabel("Search the log");
      await search.fill("/live/");
      await page.getByText("Nothing like that is in the log.").waitFor();
      await world.home.put("/live/one", "1");
      await page.getByText("put /live/one").waitFor();
      await world.home.put("/live/two", "2");
      await page.getByText("put /live/two").waitFor();
      assert.equal(await search.inputValue(), "/live/");
      assert.ok(await search.evaluate((field) => field === document.activeElement));
      assert.equal(await page.locator(".rows li").count(), 2);
      await page.context().close();
    });

    test("a search finds values and methods, and says how far back it looked", async () => {
      const { home } = world;
      await home.put("/notes/shopping", "three lemons");
      const page = await world.open(home, "#/log", "phone");
      const search = page.getByLabel("Search the log");
      const rows = page.locator(".rows li");
      await search.fill("lemons");
      await page.getByText("put /notes/shopping").waitFor();
      assert.equal(await rows.count(), 1);
      await search.fill("issue alice");
      await rows.getByText(/bank/).first().waitFor();
      await search.fill("entry 3");
      await page.getByRole("link", { name: "Open entry 3" }).waitFor();
      await search.fill("no such thing");
      await page.getByText(/Searched back to entry \d/).waitFor();
      await page.getByLabel("Program").selectOption("ledger");
      await page.context().close();
    });

    test("failures have a filter, and an entry has its signature", async () => {
      const { home } = world;
      await home
        .call("action:program.call.v1", { program: "counter", method: "x" })
        .catch(() => {});
      const failing = { actor: "bank", message: { open: { account: "alice" } } };
      await home.call("action:actor.send.v1", failing);
      await home.run("kv", "put", "/signed", "1");
      const page = await world.open(home, "#/log", "phone");
      await page.getByText("put /signed").click();
      await page.getByText("Signature").first().click();
      await page.getByText(/^[0-9a-f]{128}$/).waitFor();
      await page.goBack();
      await page.getByLabel("Only failures").check();
      await page.getByText("put /signed").waitFor({ state: "detached" });
      await page.context().close();
    });

    test("a long log is read back in parts, and the page holds few rows", async () => {
      const { home } = world;
      // Puts that wait together would share an entry.
      for (let at = 0; at < MANY; at++) await home.put(`/many/${at}`, "x");
      const page = await world.open(home, "#/log");
      const rows = page.locator(".rows li");
      const older = page.getByRole("button", { name: "Older entries" });
      while (!(await page.getByText(/put \/many\/0$/).count())) {
        await older.click();
        await page.getByText("Reading…").waitFor({ state: "detached" });
        assert.ok((await rows.count()) <= ROWS_MAX);
      }
      await page.getByRole("button", { name: "Go to the newest" }).click();
      await page.getByText(`put /many/${MANY - 1}`).waitFor();
      await page.context().close();
    });
  });
}
