import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page } from "playwright-core";
import { visitor } from "../support/browser.ts";
import { openIn, type World } from "../support/world.ts";

const TABS = 8;

export function house(world: World): void {
  describe("the house", () => {
    test("it shows a change as it happens, in the words of the log", async (t) => {
      const page = await world.open(world.home, "#/", "phone");
      t.after(() => page.context().close());
      await page.getByRole("heading", { name: "Recent changes" }).waitFor();
      await world.home.put("/notes/dinner", "soup");
      await page.getByText("put /notes/dinner").waitFor();
    });

    test("the number of entries grows with the log", async (t) => {
      const page = await world.open(world.home);
      t.after(() => page.context().close());
      const entries = page.locator(".cards > div", { hasText: "Entries in the log" }).locator("dd");
      for (const value of ["1", "2"]) {
        await world.home.put("/notes/count", value);
        const { last } = (await world.home.call("query:log.list.v1", { limit: 1 })) as {
          last: number;
        };
        await entries.getByText(last.toLocaleString("en-US"), { exact: true }).waitFor();
      }
    });

    test("eight tabs at once all stay up to date", async (t) => {
      const context = await visitor(world.browser, "desktop");
      t.after(() => context.close());
      // One at a time, so that no timeout has to cover the start of eight tabs.
      const tabs: Page[] = [];
      while (tabs.length < TABS) {
        const tab = await openIn(context, world.home);
        await tab.getByRole("heading", { name: "Recent changes" }).waitFor();
        tabs.push(tab);
      }
      await world.home.put("/notes/tabs", "8");
      await Promise.all(tabs.map((tab) => tab.getByText("put /notes/tabs").waitFor()));
    });

    test("a hidden tab asks for nothing, and goes on when it is seen", async (t) => {
      const page = await world.open(world.home);
      t.after(() => page.context().close());
      await page.getByRole("heading", { name: "Recent changes" }).waitFor();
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
