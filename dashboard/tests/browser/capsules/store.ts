import assert from "node:assert/strict";
import { test } from "node:test";
import {
  goTo,
  moduleOf,
  ODD,
  ODD_SHOWN,
  press,
  pretend,
  type Shelf,
} from "../../support/capsules.ts";
import { Machine } from "../../support/node.ts";

export function store(shelf: Shelf): void {
  const { node } = shelf;

  test("a policy names its publisher, until the trust ends", async (t) => {
    await node.run("key", "new", "release");
    const signed = await node.run<Record<string, string>>(
      "sign",
      moduleOf("uppercase"),
      "--key",
      "release",
    );
    const { publisher: key, ...verification } = signed;
    await node.call("action:trust.add.v1", { key, name: ODD });
    await shelf.setPolicy("/signed", "uppercase", { verification });
    const page = await shelf.open(t, "#/policies", "phone");
    await page.getByText(`It is signed by ${ODD_SHOWN}.`).waitFor();
    await node.call("action:trust.remove.v1", { key });
    await page.getByText("Its publisher is no longer trusted").waitFor();
  });

  test("the Machines screen leads to the store, which verifies and frees space", async (t) => {
    await shelf.put("/gone", "bytes that no other capsule has");
    await node.call("action:capsule.remove.v1", { path: "/gone" });
    await node.call("action:trash.empty.v1", { path: "/gone" });
    const page = await shelf.open(t, "#/machines");
    await page.getByRole("link", { name: "Storage" }).click();
    await press(page, "Verify the copies");
    await page.getByText(/kitchen: read [1-9].* No files are damaged/).waitFor();
    await press(page, "Free unused space");
    await page.getByText(/kitchen: freed [1-9]/).waitFor();
    await pretend(page, { paths: 10, to_fill: 3, to_measure: 1, done_bytes: 9, left_bytes: 3 });
    assert.equal(await page.getByLabel("3 bytes left").getAttribute("value"), "9");
    assert.equal(await page.getByLabel("3 files to copy").getAttribute("value"), "7");
    assert.equal(await page.getByLabel("1 file to measure").getAttribute("value"), "9");
  });

  test("a new realm says what will be here, and then counts its copies", async (t) => {
    const [first, second] = [new Machine(), new Machine()];
    t.after(() => Promise.all([first.remove(), second.remove()]));
    await first.up();
    const page = await shelf.open(t, "#/files", "phone", first);
    await page.getByText("No files yet").waitFor();
    await goTo(page, "#/policies");
    await page.getByText("No policies yet").waitFor();
    await first.fetch("/v1/capsules/a", { method: "PUT", body: "abc" });
    await second.join(first);
    await goTo(page, "#/store");
    await page.getByText("1 file, 3 bytes in total.").waitFor();
    await page.getByText("has its share").nth(1).waitFor();
    await page.getByText("All files are intact.").waitFor();
    await second.kill();
    await page.getByText("1 file is degraded").waitFor();
    await page.locator(".dot.away").waitFor();
  });

  test("an observer says that it has no capsules", async (t) => {
    const [member, observer] = [new Machine(["--set", "http.names=127.0.0.1"]), new Machine()];
    t.after(() => Promise.all([member.remove(), observer.remove()]));
    await member.upFor("0.0.0.0");
    await observer.observe(member);
    const page = await shelf.open(t, "#/files", "phone", observer);
    await page.getByText("This machine is an observer, so it has no files.").waitFor();
  });
}
