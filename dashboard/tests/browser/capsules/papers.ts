import assert from "node:assert/strict";
import { test } from "node:test";
import type { Shelf } from "../../support/capsules.ts";
import { checkAccess, checkWidth } from "../../support/checks.ts";
import { find } from "../../support/photos.ts";
import { until } from "../../support/until.ts";

/** A PDF whose text layer has one line. */
function pdf(line: string): string {
  const content = `BT /F 10 Tf 20 60 Td (${line}) Tj ET`;
  const font = "<< /Type /Font /Subtype /Type1 /BaseFont /Helvetica >>";
  return `%PDF-1.7
1 0 obj << /Type /Catalog /Pages 2 0 R >> endobj
2 0 obj << /Type /Pages /Count 1 /Kids [3 0 R] /MediaBox [0 0 200 100] >> endobj
3 0 obj << /Type /Page /Parent 2 0 R /Contents 4 0 R /Resources << /Font << /F ${font} >> >> >> endobj
4 0 obj << /Length ${content.length} >> stream
${content}
endstream endobj
trailer << /Root 1 0 R >>
%%EOF`;
}

export function papers(shelf: Shelf): void {
  test("a search finds an invoice by its number, and says what it has left out", async (t) => {
    await shelf.put("/papers/0000123.pdf", "damaged");
    await shelf.put("/papers/0000124.pdf", pdf("Invoice ZX-448812"));
    await shelf.put("/papers/0000125.pdf", pdf("Invoice ZX-448813"));
    const off = { prefix: "/papers/old", policy: { read_papers: false } };
    await shelf.node.call("action:policy.set.v1", off);
    await shelf.put("/papers/old/0000001.pdf", pdf("Invoice ZX-448812"));
    await until("the papers are read", async () => {
      const input = { path: "/papers", text: "Invoice" };
      const page = await shelf.node.call("query:vdfs.search_words.v1", input);
      return (page as { unread: number }).unread === 1;
    });
    const page = await shelf.open(t, "#/files/papers/", "phone");
    await find(page, "ZX-448812");
    const section = page.getByRole("region", { name: "In papers" });
    await section.getByRole("link", { name: "0000124.pdf" }).waitFor();
    await section.getByText("1 paper has not been read yet. An owner has switched").waitFor();
    await section.getByText("Not fully searched: /papers/0000123.pdf: is not a JPEG").waitFor();
    assert.equal(await section.getByRole("button").count(), 0);
    assert.equal(await section.locator(".results li").count(), 1);
    await checkWidth(page, "search in papers");
    await checkAccess(page, "search in papers");
  });
}
