import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { World } from "../support/world.ts";

export function actors(world: World): void {
  describe("actors", () => {
    test("a form made from the schema sends a message", async () => {
      const page = await world.open(world.home, "#/programs/ledger", "phone");
      await page.getByLabel("Name of a new actor").fill("club/till");
      await page.getByRole("button", { name: "Create it" }).click();
      await page.getByRole("heading", { name: "club/till" }).waitFor();

      await page.getByLabel("Message").selectOption("open");
      await page.getByLabel("account").fill("anna");
      await page.getByRole("button", { name: "Send" }).click();
      await page.getByText("That was step 2").waitFor();
      await page.getByLabel("State").getByText('"anna": 0').waitFor();

      await page.getByLabel("Message").selectOption("issue");
      await page.getByLabel("to", { exact: true }).fill("anna");
      await page.getByLabel("amount").fill("many");
      await page.getByRole("button", { name: "Send" }).click();
      const amount = page.getByLabel("amount");
      const problem = await amount.evaluate((field: HTMLInputElement) => field.validationMessage);
      assert.match(problem, /whole number/);
      await amount.fill("9007199254740991");
      await page.getByRole("button", { name: "Send" }).click();
      await page.getByLabel("State").getByText('"anna": 9007199254740991').waitFor();
      await page.context().close();
    });

    test("JSON by hand goes there and back, and a refusal has its reason", async () => {
      const page = await world.open(world.home, "#/actors/bank");
      await page.getByRole("button", { name: "Write JSON" }).click();
      await page.getByLabel("Message, as JSON").fill('{"post": {"alice": 500}}');
      await page.getByRole("button", { name: "Back to the form" }).click();
      assert.equal(await page.getByLabel("name").inputValue(), "alice");
      assert.equal(await page.getByLabel("value").inputValue(), "500");
      await page.getByRole("button", { name: "Send" }).click();
      await page.getByText(/Refused\..*money is not conserved/).waitFor();
      await page.context().close();
    });

    test("a step opens and shows the state after it", async () => {
      const page = await world.open(world.home, "#/actors/bank");
      await page.locator(".steps-list summary", { hasText: "step 2" }).click();
      await page.getByLabel("State after the step").getByText('"alice": 0').waitFor();
      await page.context().close();
    });
  });
}
