import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { Browser } from "playwright-core";
import { launch, visitor } from "../support/browser.ts";
import { goTo } from "../support/capsules.ts";
import { checkAccess, checkWidth } from "../support/checks.ts";
import { Elsewhere } from "../support/elsewhere.ts";
import { Machine } from "../support/node.ts";
import type { World } from "../support/world.ts";

/** A phone in the same house: another machine, which reaches the node over the network only. */
export function phone(_: World): void {
  describe("a phone", () => {
    const elsewhere = new Elsewhere();
    const node = new Machine(["--set", `http.names=${elsewhere.address}`]);
    const missing = elsewhere.begin();
    const skip = missing ?? false;
    let browser: Browser | null = null;

    before(async () => {
      if (missing !== null) return;
      await node.upFor("0.0.0.0");
      browser = await launch(elsewhere.browser());
    });
    after(async () => {
      await browser?.close();
      await node.remove();
      elsewhere.end();
    });

    test("opens the page with the address of its token, until that is revoked", {
      skip,
    }, async () => {
      const made = await node.run<{ page: string }>("token", "new", "phone", "--role", "auditor");
      assert.match(made.page, /^https:\/\/[\d.]+:\d+\/#token=althing_\w+$/);
      assert.equal(new URL(made.page).hostname, elsewhere.address);
      if (browser === null) throw new Error("the browser has not started");
      // The person has read the warning.
      const options = { ignoreHTTPSErrors: true };
      const context = await visitor(browser, "phone", options, elsewhere.address);
      const page = await context.newPage();
      await page.goto(made.page);
      await page.getByRole("heading", { name: "Machines" }).waitFor();
      await page.getByText("Does your browser warn about this page?").click();
      await page.getByRole("link", { name: "download the certificate" }).waitFor();
      await checkWidth(page, "the page with the certificate");
      await checkAccess(page, "the page with the certificate");
      await goTo(page, "#/log");
      await page.getByText("Changes per minute").first().waitFor();
      await node.put("/notes/hall", "the lamp is new");
      await page.getByText("/notes/hall").first().waitFor();
      await node.run("token", "revoke", "phone");
      await page.getByText("It may have expired or been revoked.").waitFor();
      await page.getByLabel("Your code").waitFor();
      assert.equal(await page.getByText(/althing (page|token)/).count(), 0);
      await context.close();
    });

    test("gets no warning once the certificate is installed", { skip }, () => {
      const { port } = new URL(node.address);
      const there = `${elsewhere.address}:${port}`;
      const certificate = elsewhere.run("curl", "-sk", `https://${there}/v1/certificate`);
      const installed = elsewhere.file("althing.crt", certificate);
      const answer = elsewhere.run("curl", "-s", "--cacert", installed, `https://${there}/healthz`);
      assert.equal(answer, '{"ok":true}');
    });

    test("is sent to the encrypted address", { skip }, () => {
      const { port } = new URL(node.address);
      const there = `${elsewhere.address}:${port}`;
      const answer = elsewhere.run("curl", "-s", "-w", "%{redirect_url}", `http://${there}/`);
      assert.ok(answer.endsWith(`https://${there}/`), answer);
    });
  });
}
