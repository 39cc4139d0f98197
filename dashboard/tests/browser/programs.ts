import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Locator, Page } from "playwright-core";
import { textOf, visitor } from "../support/browser.ts";
import { checkAccess, checkWidth } from "../support/checks.ts";
import { HARMLESS, HOSTILE, LARGEST, openIn, type World } from "../support/world.ts";

export function programs(world: World): void {
  describe("programs", () => {
    test("a realm without any says what will be there", async () => {
      const page = await world.open(world.three[0], "#/programs", "phone");
      await page.getByText("No programs yet").waitFor();
      await page.getByRole("button", { name: "Install the samples" }).waitFor();
      await page.context().close();
    });

    test("a contract has a form for each call and query, and keeps all digits", async () => {
      const page = await world.open(world.home, "#/programs/counter", "phone");
      const increment = await methodOf(page, "increment");
      await increment.getByText("Adds `by` to the counter").waitFor();
      await increment.getByLabel("with by").check();
      await fieldOf(increment, "by").fill("-1");
      await increment.getByRole("button", { name: "Call (recorded in the log)" }).click();
      const by = fieldOf(increment, "by");
      const problem = await by.evaluate((field: HTMLInputElement) => field.validationMessage);
      assert.equal(problem, "The minimum is 0.");
      await by.fill(LARGEST);
      await increment.getByLabel("with name").check();
      await fieldOf(increment, "name").fill(HOSTILE);
      await increment.getByRole("button", { name: "Call" }).click();
      await increment.getByText("units of fuel").waitFor();
      await increment.getByLabel("Answer", { exact: true }).getByText(LARGEST).waitFor();
      await checkWidth(page, "a form with its answer");
      await checkAccess(page, "a form with its answer");

      await increment.getByRole("button", { name: "Call" }).click();
      await increment.getByText("is too large").waitFor();
      assert.ok((await textOf(page)).includes(`counter ${HARMLESS}:`));
      await page.context().close();
    });

    test("what is left out of a form is not sent", async () => {
      const input = { program: "counter", method: "increment", args: { name: `${HOSTILE} too` } };
      await world.home.call("action:program.call.v1", input);
      const page = await world.open(world.home, "#/programs/counter");
      const list = await methodOf(page, "list");
      const ask = async () => {
        const asked = page.waitForRequest((request) => isQuery(request.postData() ?? ""));
        await list.getByRole("button", { name: "Query (read-only)" }).click();
        return (await asked).postDataJSON().input;
      };
      assert.deepEqual(await ask(), { program: "counter", method: "list" });
      await list.getByText("<img src=x").waitFor();
      assert.equal(await page.evaluate("window.hacked"), undefined);

      await list.getByLabel("with after").check();
      assert.equal(await fieldOf(list, "after").inputValue(), "");
      await fieldOf(list, "after").fill("~");
      assert.deepEqual((await ask()).args, { after: "~" });
      await list.getByText("[]").waitFor();
      await list.getByLabel("with after").uncheck();
      assert.equal((await ask()).args, undefined);
      await page.context().close();
    });

    test("arguments are written as JSON, too", async () => {
      const page = await world.open(world.home, "#/programs/counter");
      const increment = await methodOf(page, "increment");
      await increment.getByRole("button", { name: "Write JSON" }).click();
      const args = increment.getByLabel("Arguments, as JSON");
      await args.fill('{"name": "by hand", "by": 18446744073709551615');
      await increment.getByText("a comma or } is missing").waitFor();
      await args.fill(`{"name": "by hand", "by": ${LARGEST}}`);
      await increment.getByRole("button", { name: "Back to the form" }).click();
      assert.equal(await fieldOf(increment, "by").inputValue(), LARGEST);
      await increment.getByRole("button", { name: "Call" }).click();
      await increment.getByLabel("Answer", { exact: true }).getByText(LARGEST).waitFor();
      await page.context().close();
    });

    test("a contract that does not say what it takes is used by hand", async () => {
      const context = await visitor(world.browser, "desktop");
      await context.route("**/v1/call", (route) => {
        const isAsked = route.request().postData()?.includes("query:program.describe.v1");
        return isAsked
          ? route.fulfill({ json: { output: { description: null } } })
          : route.continue();
      });
      const page = await openIn(context, world.home, "#/programs/counter");
      await page.getByLabel("Method").fill("value");
      await page.getByRole("button", { name: "Query (read-only)" }).click();
      await page.getByText("units of fuel").waitFor();
      await context.close();
    });

    test("a person who may not see programs names the method", async () => {
      const { home } = world;
      const made = await home.run<{ token: string; key: string }>("token", "new", "clicker");
      await home.run("grant", `key:${made.key}`, "counter/*");
      const context = await visitor(world.browser, "phone");
      const page = await context.newPage();
      await page.goto(`${home.address}/#token=${made.token}`);
      await page.goto(`${home.address}/#/programs/counter`);
      await page.getByText("Enter a method manually").click();
      const answer = page.getByRole("region", { name: "Answer" });
      const method = page.getByLabel("Method");
      await method.fill("add");
      await page.getByRole("button", { name: "Call" }).click();
      await answer.getByRole("button", { name: "increment" }).click();
      assert.equal(await method.inputValue(), "increment");
      await page.getByLabel("Arguments, as JSON").fill('{"name": "clicks", "by": 2}');
      await page.getByRole("button", { name: "Call" }).click();
      await answer.getByText("units of fuel").waitFor();
      await method.fill("value");
      await page.getByLabel("Arguments, as JSON").fill('{"name": "clicks"}');
      await page.getByRole("button", { name: "Query" }).click();
      await answer.getByText("2", { exact: true }).waitFor();
      await context.close();
    });
  });
}

/** Opens the form of a method. */
async function methodOf(page: Page, name: string): Promise<Locator> {
  const method = page.locator(".methods li", {
    has: page.locator("summary b", { hasText: new RegExp(`^${name}$`) }),
  });
  await method.locator("summary").click();
  return method;
}

/** A field of a form; its text belongs to its name. */
function fieldOf(method: Locator, name: string): Locator {
  return method.getByRole("textbox", { name: new RegExp(`^${name}`) });
}

function isQuery(body: string): boolean {
  return body.includes("query:program.query.v1");
}
