import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page } from "playwright-core";
import { visitor } from "../support/browser.ts";
import { openIn, type World } from "../support/world.ts";

const TABS = 8;

export function house(world: World): void {
  describe("the house", () => {
    test("its strip leads to the machines, with their leader and their disks", async (t) => {
      const page = await world.open(world.home, "#/", "phone");
      t.after(() => page.context().close());
      await page.getByRole("link", { name: /leads/ }).click();
      const card = page.locator(".machine");
      await card.getByText("Leads", { exact: true }).waitFor();
      const used = await card
        .getByRole("progressbar")
        .evaluate((bar: HTMLProgressElement) => bar.position);
      assert.ok(used > 0 && used < 1, `the bar is at ${used}`);
    });

    test("eight tabs at once all stay up to date", async (t) => {
      const context = await visitor(world.browser, "desktop");
      t.after(() => context.close());
      // One at a time, so that no timeout has to cover the start of eight tabs.
      const tabs: Page[] = [];
      while (tabs.length < TABS) {
        const tab = await openIn(context, world.home, "#/log");
        await tab.locator(".rows li").first().waitFor();
        tabs.push(tab);
      }
      await world.home.put("/notes/tabs", "8");
      await Promise.all(tabs.map((tab) => tab.getByText("put /notes/tabs").waitFor()));
    });

    test("a hidden tab asks for nothing, and goes on when it is seen", async (t) => {
      const page = await world.open(world.home, "#/log");
      t.after(() => page.context().close());
      await page.locator(".rows li").first().waitFor();
      const closed = page.waitForEvent("requestfailed", (request) =>
        request.url().endsWith("/v1/live"),
      );
      await see(page, "hidden");
      await closed;
      await world.home.put("/notes/unseen", "1");
      const asked = page.waitForRequest((request) => request.url().endsWith("/v1/live"));
      await see(page, "visible");
      assert.match((await asked).headers()["last-event-id"] ?? "", /^\d+$/, "it resumes");
      await page.getByText("put /notes/unseen").waitFor();
    });
  });
}

/** A browser without windows sees all its tabs. */
function see(page: Page, state: string): Promise<void> {
  return page.evaluate((now) => {
    Object.defineProperty(document, "visibilityState", { configurable: true, value: now });
    document.dispatchEvent(new Event("visibilitychange"));
  }, state);
}
