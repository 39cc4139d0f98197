import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, test } from "node:test";
import { textOf, visitor } from "../support/browser.ts";
import { offered, signOut } from "../support/navigation.ts";
import type { World } from "../support/world.ts";

export function signIn(world: World): void {
  describe("signing in", () => {
    test("without a token, the page names the command, and takes an address", async () => {
      const context = await visitor(world.browser, "phone");
      const page = await context.newPage();
      await page.goto(world.home.address);
      await page.getByText("althing page").waitFor();
      await page.getByLabel("Or paste the address, or a token").fill(await world.home.page());
      await page.getByRole("button", { name: "Sign in" }).click();
      await page.getByRole("heading", { name: "Machines" }).waitFor();
      await signOut(page);
      await page.getByRole("heading", { name: "Sign in" }).waitFor();
      assert.equal(await page.evaluate(() => localStorage.length), 0);
      await context.close();
    });

    test("a wrong token is told, and forgotten", async () => {
      const context = await visitor(world.browser, "desktop");
      const page = await context.newPage();
      await page.goto(`${world.home.address}/#token=althing_wrong`);
      await page.getByText("ask them for a new link").waitFor();
      await page.reload();
      await page.getByRole("heading", { name: "This link no longer works" }).waitFor();
      assert.doesNotMatch(await textOf(page), /code|token|althing page|sign in/i);
      await page.getByRole("button", { name: "I live here" }).click();
      await page.getByLabel("Your code").waitFor();
      assert.equal(await page.evaluate(() => localStorage.length), 0);
      await context.close();
    });

    test("a token that is revoked ends what its page shows", async () => {
      const { home } = world;
      const made = await home.run<{ token: string; key: string }>("token", "new", "tablet");
      await home.run("grant", `key:${made.key}`, "sys/status|log_read");
      const context = await visitor(world.browser, "desktop");
      const page = await context.newPage();
      await page.goto(`${home.address}/#token=${made.token}`);
      await page.getByRole("heading", { name: "Machines" }).waitFor();
      await home.run("token", "revoke", "tablet");
      await page.getByText("It may have expired or been revoked.").waitFor();
      await page.getByRole("heading", { name: "Sign in again" }).waitFor();
      assert.equal(await page.getByRole("heading", { name: "Machines" }).count(), 0);
      await context.close();
    });

    test("a token that may only look is told calmly what it may not do", async () => {
      const { home } = world;
      const made = await home.run<{ token: string; key: string }>("token", "new", "guest");
      await home.run("grant", `key:${made.key}`, "sys/status|programs");
      const context = await visitor(world.browser, "phone");
      const page = await context.newPage();
      await page.goto(`${home.address}/#token=${made.token}`);
      await page.getByRole("heading", { name: "Machines" }).waitFor();
      assert.deepEqual(await offered(page), ["Home", "Devices", "Extensions", "Programs"]);
      await page.goto(`${home.address}/#/log`);
      await page.getByText("You may not read the log.").waitFor();
      assert.equal(await page.getByLabel("Search the log").count(), 0);
      assert.doesNotMatch(await textOf(page), /[0-9a-f]{64}/);
      await page.getByText("How to allow it").click();
      await page.getByText("althing grant key:guest sys/log_read").waitFor();
      await page.goto(`${home.address}/#/programs/counter`);
      await page.locator("summary", { hasText: /^increment/ }).click();
      await page.getByText("You may not use counter/increment.").waitFor();
      assert.equal(await page.getByRole("button", { name: "Call" }).count(), 0);
      await context.close();
    });

    test("a link, good or not, replaces a sign-in only if the person says so", async () => {
      const { home } = world;
      const grants = ["--role", "guest", "--prefix", "/album"];
      const { token } = await home.run<{ token: string }>("token", "new", "aunt", ...grants);
      const owner = await world.open(home);
      const other = await owner.context().newPage();
      await other.goto(`${home.address}/#token=althing_wrong`);
      await other.getByText("This link no longer works").waitFor();
      await other.goto(`${home.address}/#token=${token}`);
      await other.getByRole("heading", { name: "album" }).waitFor();
      await Promise.all([owner.reload(), other.reload()]);
      await other.getByRole("heading", { name: "album" }).waitFor();
      await owner.getByRole("heading", { name: "Machines" }).waitFor();
      await other.getByRole("button", { name: "Replace it" }).click();
      await owner.getByRole("heading", { name: "album" }).waitFor();
      await owner.context().close();
    });

    test("a page of another origin gets nothing", async (context) => {
      const { home } = world;
      const foreign = createServer((_, response) => {
        response.setHeader("content-type", "text/html");
        response.end(`<title>Elsewhere</title><iframe src="${home.address}"></iframe>`);
      });
      context.after(() => foreign.close());
      await new Promise<void>((resolve) => foreign.listen(0, "127.0.0.1", resolve));
      const { port } = foreign.address() as AddressInfo;

      const signedIn = await world.open(home);
      const page = await signedIn.context().newPage();
      await page.goto(`http://127.0.0.1:${port}`);
      assert.equal(await page.evaluate(callFrom, home.address), "refused");
      const inFrames = page.frames().map((frame) => frame.locator("#page").count());
      assert.ok((await Promise.all(inFrames)).every((count) => count === 0));
      await page.context().close();
    });
  });
}

/** Runs in a page, which may be another's. */
function callFrom(node: string): Promise<number | string> {
  return fetch(`${node}/v1/call`, { method: "POST", body: "{}" }).then(
    (response) => response.status,
    () => "refused",
  );
}
