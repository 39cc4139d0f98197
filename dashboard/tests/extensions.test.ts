import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { manage } from "./browser/extensions/manage.ts";
import { receipts } from "./browser/extensions/receipts.ts";
import { complaints } from "./support/browser.ts";
import { goTo } from "./support/capsules.ts";
import { navigate } from "./support/navigation.ts";
import { Office, shows } from "./support/office.ts";

const office = new Office();

before(() => office.begin());
after(() => office.end());

// The other tests need the extension that this test installs.
test("without the extension, files wait and the pages offer it", async (t) => {
  const page = await office.open(t, "#/", "phone");
  await navigate(page, "Extensions");
  await page.getByText("No extensions yet").waitFor();
  await goTo(page, "#/receipts");
  await page.getByText("1 file has not been read yet.").waitFor();
  await page.getByRole("button", { name: "Install receipts" }).waitFor();
  await office.install();
  await shows(page, "Totals", "0.10 EUR");
  await page.getByText("is not installed").waitFor({ state: "detached" });
});

for (const suite of [receipts, manage]) suite(office);

test("no page asked anybody but its node, or broke its policy", () => {
  assert.deepEqual(
    complaints.filter((complaint) => !complaint.includes("status of 404")),
    [],
  );
});
