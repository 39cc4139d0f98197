import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { SIZES, type Size } from "../support/browser.ts";
import { goTo } from "../support/capsules.ts";
import { navigate } from "../support/navigation.ts";
import type { World } from "../support/world.ts";

export function connection(world: World): void {
  describe("machines that fail", () => {
    test("a node that dies leaves its last values, and comes back", async () => {
      const { home } = world;
      const sizes = Object.keys(SIZES) as Size[];
      const pages = await Promise.all(sizes.map((size) => world.open(home, "#/", size)));
      const each = (look: (page: (typeof pages)[number]) => Promise<unknown>) =>
        Promise.all(pages.map(look));
      await each((page) => page.getByRole("heading", { name: "Machines" }).waitFor());
      await home.kill();
      await each((page) => page.getByText("What you see is from").waitFor());
      await each((page) => page.getByRole("heading", { name: "Machines" }).waitFor());
      await each((page) => page.locator("h1", { hasText: "not responding" }).waitFor());
      await each((page) => page.getByText(/^Last known state, from/).waitFor());
      await each((page) => page.getByRole("button", { name: "Try now" }).click());
      await each((page) => page.getByText("Still no answer.").waitFor());
      await home.up();
      await each((page) => page.getByText("What you see is from").waitFor({ state: "detached" }));
      const silent = { hasText: "not responding" };
      await each((page) => page.locator("h1", silent).waitFor({ state: "detached" }));
      await each((page) => goTo(page, "#/log"));
      await each((page) => page.locator(".rows li").first().waitFor());
      await home.put("/notes/back", "1");
      await each((page) => page.getByText("put /notes/back").waitFor());
      await each((page) => page.context().close());
    });

    test("a message to a node that is away was not sent, and was not refused", async () => {
      const { home } = world;
      const page = await world.open(home, "#/actors/bank");
      await page.getByLabel("Message").selectOption("open");
      await page.getByLabel("account").fill("late");
      await home.kill();
      await page.getByText("What you see is from").waitFor();
      await page.getByRole("button", { name: "Send" }).click();
      await page.getByText("Not sent.").waitFor();
      assert.equal(await page.getByText("Refused.").count(), 0);
      await home.up();
      await page.getByText("Not sent.").waitFor({ state: "detached" });
      await page.getByRole("button", { name: "Send" }).click();
      await page.getByText("That was step").waitFor();
      await page.getByLabel("Message").selectOption("issue");
      await page.getByText("That was step").waitFor({ state: "detached" });
      await page.context().close();
    });

    test("a message whose answer is lost is sent again, and arrives once", async () => {
      const page = await world.open(world.home, "#/actors/bank");
      await page.getByLabel("Message").selectOption("open");
      await page.getByLabel("account").fill("lost");
      let actions = 0;
      await page.route("**/v1/call", async (route) => {
        const isAction = route.request().postData()?.includes("action:");
        if (!isAction || ++actions > 1) return route.continue();
        await route.fetch();
        await route.abort();
      });
      await page.getByRole("button", { name: "Send" }).click();
      // The ledger refuses to open an account twice.
      await page.getByText("That was step").waitFor();
      assert.equal(actions, 2);
      await page.getByLabel("State").getByText('"lost": 0').waitFor();
      await page.context().close();
    });

    test("a machine that is away needs a person, and without a leader the page goes on", async () => {
      const [first, second, third] = world.three;
      const page = await world.open(second);
      await page.getByText("All is well.").first().waitFor();
      await goTo(page, "#/machines");
      await page.getByText("Everything keeps working, and nothing is lost.").nth(2).waitFor();
      await first.put("/before", "1");
      await third.kill();
      await page.getByText("Nothing can be written.", { exact: true }).nth(1).waitFor();
      const needs = page.getByRole("list", { name: "Problems" });
      await needs.getByText("is offline").first().waitFor({ timeout: 30_000 });
      await needs.getByRole("button", { name: "What to do" }).first().click();
      await needs.getByText("althing status --without 3").waitFor();
      await page.setViewportSize(SIZES.phone);
      const lines = await page.getByText("Away", { exact: true }).evaluate((cell) => {
        const text = document.createRange();
        text.selectNodeContents(cell);
        return text.getClientRects().length;
      });
      assert.equal(lines, 1, "the long time beside it breaks no word");
      const [card, list] = [
        await page.locator(".machine.silent").boundingBox(),
        await needs.boundingBox(),
      ];
      assert.equal(card?.width, list?.width, "the card keeps the margin of the page");
      await page.setViewportSize(SIZES.desktop);

      await first.kill();
      await needs
        .getByText(/nothing can be (written|decided)|no leader|leads/i)
        .first()
        .waitFor({
          timeout: 30_000,
        });
      assert.equal(await page.getByText("What you see is from").count(), 0, "its node answers");
      await navigate(page, "Log");
      await page.getByText("put /before").waitFor();
      await page.context().close();
    });
  });
}
