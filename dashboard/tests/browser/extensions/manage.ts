import assert from "node:assert/strict";
import { test } from "node:test";
import { goTo, ODD, ODD_SHOWN, press } from "../../support/capsules.ts";
import { checkPage, type Office, shows } from "../../support/office.ts";

const PAGE = "#/extensions/receipts";

export function manage(office: Office): void {
  const granted = async () => (await office.extension()).grants.map(({ words }) => words).join();

  test("the journal and the log name the members that did not respond", async (t) => {
    const page = await office.open(t, PAGE);
    await page.route("**/v1/call", (route) =>
      /extension\.(audit|logs)/.test(route.request().postDataJSON().operation)
        ? route.fulfill({ json: { output: { calls: [], lines: [], silent_members: [7] } } })
        : route.continue(),
    );
    await shows(page, "Journal", "Member 7 did not respond");
    await shows(page, "Log lines", "Member 7 did not respond");
  });

  test("the owner reloads, sets, disables and enables", async (t) => {
    const page = await office.open(t, PAGE);
    await shows(page, "Journal", "vdfs.");
    await press(page, "Reload");
    await shows(page, "State", "Reloaded.");
    await page.getByLabel("date_order").fill("sideways");
    await press(page, "Save and reload");
    await shows(page, "Settings", "is unchanged");
    await page.getByLabel("date_order").fill("day-first");
    await press(page, "Save and reload");
    await page.getByText("The settings are saved.").waitFor();
    assert.equal((await office.extension()).settings.date_order, "day-first");
    await page.getByLabel("Log lines").getByRole("listitem").first().waitFor();
    await press(page, "Disable");
    await shows(page, "State", "is disabled.");
    await office.correct("/receipts/early.pdf", { category: "gifts" });
    await goTo(page, "#/receipts/early.pdf");
    await page.getByText("A correction is waiting for the extension.").waitFor();
    await page.getByRole("link", { name: "Have a look" }).click();
    await press(page, "Enable");
    await shows(page, "State", "is running.");
  });

  test("the first page leads to a failing extension, and a grant mends it", async (t) => {
    const page = await office.open(t, PAGE);
    await press(page, "Revoke: write everything under /reports/receipts");
    await shows(page, "Grants", "Not granted");
    await office.correct("/receipts/early.pdf", { total: "9.00" });
    await goTo(page, "#/");
    await page.getByRole("link", { name: "Have a look" }).click();
    await shows(page, "State", /is failing.*\/reports\/receipts/);
    await page.getByLabel("Only failures").check();
    await shows(page, "Journal", "denied");
    await press(page, "Grant: write everything under /reports/receipts");
    await shows(page, "State", "is running.");
  });

  test("an upgrade waits for an answer, and brings no revoked grant back", async (t) => {
    const page = await office.open(t, PAGE, "phone");
    await page.getByRole("button", { name: /^Revoke: .*text recognition/ }).click();
    await shows(page, "Grants", "Not granted");
    await office.stage(ODD, "/diary", "/receipts");
    await shows(page, "Waiting version", "It asks to read everything under /diary.");
    await shows(page, "Waiting version", ODD_SHOWN);
    await checkPage(page);
    await press(page, "Grant and accept");
    await shows(page, "Grants", ODD_SHOWN);
    assert.match(await granted(), /diary/);
    assert.doesNotMatch(await granted(), /OCR/);
    await page.getByRole("button", { name: /^Grant: .*text recognition/ }).click();
    await page.getByRole("button", { name: /^Revoke: .*text recognition/ }).waitFor();
    await office.stage("Curiosity.", "/secrets");
    await press(page, "Discard…");
    await press(page, "Discard it");
    await page.getByLabel("Waiting version").waitFor({ state: "detached" });
    assert.doesNotMatch(await granted(), /secrets/);
    await press(page, "Revoke: list, read and write everything under /receipts");
    await shows(page, "Grants", "Not granted");
    assert.match(await granted(), /read everything under \/receipts/, "another request shares it");
  });

  test("tokens with few grants are told so", async (t) => {
    const page = await office.open(
      t,
      PAGE,
      "phone",
      await office.guest("guest", "--role", "reader"),
    );
    await shows(page, "State", "Only an owner of the realm");
    assert.equal(await page.getByRole("button", { name: /Disable|Revoke|Save/ }).count(), 0);
    await goTo(page, "#/receipts/early.pdf");
    await shows(page, "Values", "You may not change this.");
    assert.equal(await page.getByRole("button", { name: "Leave it out" }).count(), 0);
    const stranger = await office.guest("stranger", "--role", "reader", "--prefix", "/notes");
    const other = await office.open(t, "#/receipts", "phone", stranger);
    await other.getByText("You may not see this list.").waitFor();
  });
}
