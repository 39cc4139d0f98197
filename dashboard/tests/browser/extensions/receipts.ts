import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { picture } from "../../made-up/picture.ts";
import { bill } from "../../made-up/receipt.ts";
import { choose, goTo, ODD, ODD_SHOWN, press } from "../../support/capsules.ts";
import { checkPage, type Office, shows } from "../../support/office.ts";

export function receipts(office: Office): void {
  const { node } = office;

  test("a phone with a token for the folder adds files of one name, and answers a doubt", async (t) => {
    const phone = await office.guest("phone", "--role", "writer", "--prefix", "/receipts");
    const page = await office.open(t, "#/receipts", "phone", phone);
    await page.emulateMedia({ colorScheme: "dark" });
    await choose(page, [
      ["scan.pdf", bill("Corner Bakery", "2025-01-21", "0.20 EUR")],
      ["scan.pdf", bill("Harbour Market", "03/04/2025", "7.00")],
    ]);
    await choose(page, [["image.png", picture()]], "Take a photo");
    await shows(page, "Totals", /0\.30 EUR\s*January 2025/);
    await page.getByText("is missing. 1 file is waiting for it.").waitFor();
    await checkPage(page);
    await press(page, "4 Mar 2025");
    await shows(page, "Totals", "March 2025");
    await page.getByLabel("Review").getByRole("link", { name: "Harbour" }).click();
    await page.getByLabel("Currency", { exact: true }).fill("usd");
    await press(page, "Save");
    await page.getByText("Counted as 7.00 USD on 4 Mar 2025.").waitFor();
    await goTo(page, "#/receipts/image.png");
    await page.getByRole("img").waitFor();
    assert.equal(await page.locator(".old").count(), 0);
  });

  test("the keyboard corrects a value, and the correction can be undone", async (t) => {
    const page = await office.open(t, "#/receipts/early.pdf", "phone");
    await shows(page, "Values", "Line 4: TOTAL 0.10 EUR");
    const total = page.getByLabel("Total", { exact: true });
    await total.fill("1.234");
    await total.press("Enter");
    await shows(page, "Values", "is ambiguous");
    await checkPage(page);
    await total.fill("1.234,56");
    await office.correct("/receipts/early.pdf", { merchant: "Typed elsewhere" });
    await page.getByRole("heading", { name: "Typed elsewhere" }).waitFor();
    await total.press("Enter");
    await page.getByText("Counted as 1,234.56 EUR").waitFor();
    assert.equal(await page.locator("h1").innerText(), "Typed elsewhere");
    await press(page, "Leave it out");
    await page.getByText("Not in the totals: left out manually.").waitFor();
    await press(page, "Undo corrections");
    await page.getByText("Counted as 0.10 EUR").waitFor();
  });

  test("the CSV equals that of the command line, and odd names stay text", async (t) => {
    const path = `/receipts/${ODD}.pdf`;
    await office.put(path, bill("Odd Shop", "2024-05-20", "3.00 EUR"));
    await office.correct(path, { merchant: `=Café; ${ODD}`, total: "-3.00" });
    const page = await office.open(t, "#/receipts");
    await shows(page, "Totals", "-3.00 EUR");
    assert.equal(await csvOf(page), await node.printed("receipts", "csv"));
    await page.getByLabel("Period").selectOption("January 2025");
    assert.equal(await csvOf(page), await node.printed("receipts", "csv", "--month", "2025-01"));
    await page.getByLabel("Period").selectOption("All time");
    await page.getByLabel("Search the receipts").fill("CAFE 3,00");
    await shows(page, "Files", /^1 file/);
    await page.getByLabel("Files", { exact: true }).getByRole("link", { name: ODD_SHOWN }).click();
    await page.getByRole("link", { name: `/receipts/${ODD_SHOWN}.pdf` }).click();
    await page.getByText("Technical details").click();
    await page.getByText("receipts_correction").waitFor();
    await page.locator("summary", { hasText: /ocr\.txt.*by the extension receipts/ }).click();
    await shows(page, "ocr.txt", "TOTAL 3.00 EUR");
    assert.equal(await page.evaluate("window.hacked"), undefined);
  });

  test("10,000 receipts are listed once, and changes still show", async (t) => {
    const page = await office.open(t, "#/log");
    const lists = await addMany(page);
    await goTo(page, "#/receipts");
    await shows(page, "Totals", "9,999,999,999,999,900.00 IDR");
    assert.ok((await page.locator("main li").count()) < 100);
    await office.put("/receipts/late.pdf", bill("Late Shop", "2025-06-20", "5.00 EUR"));
    await page
      .getByLabel("Files", { exact: true })
      .getByRole("link", { name: "Late Shop" })
      .click();
    await node.call("action:capsule.remove.v1", { path: "/receipts/late.pdf" });
    await page.getByText("No receipt has this path.").waitFor();
    await page.goBack();
    await page.getByLabel("Files", { exact: true }).filter({ hasNotText: "Late Shop" }).waitFor();
    await node.kill();
    await node.up();
    await office.put("/receipts/later.pdf", bill("Later Shop", "2025-06-21", "6.00 EUR"));
    await shows(page, "Files", "Later Shop");
    assert.equal(lists(), 1);
  });
}

async function csvOf(page: Page): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, "Download CSV")]);
  return readFileSync(await file.path(), "utf8");
}

/** Puts a page of 10,000 receipts before the node's list: reading them would take minutes. Counts the lists. */
async function addMany(page: Page): Promise<() => number> {
  const receipts = {
    status: "counted",
    date: "2020-02-02",
    total: "999999999999.99",
    currency: "IDR",
  };
  const entries = Array.from({ length: 10_000 }, (_, at) => ({
    path: `/receipts/${at}.pdf`,
    revision: at,
    hash: "",
    metadata: { receipts },
  }));
  let lists = 0;
  await page.route("**/v1/call", (route) => {
    const { operation, input } = route.request().postDataJSON();
    if (operation !== "query:vdfs.list_entries.v1" || input.after) return route.continue();
    lists += 1;
    return route.fulfill({ json: { output: { entries, next: "/receipts/9999.pdf" } } });
  });
  return () => lists;
}
