import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { press } from "../../support/capsules.ts";
import type { Family } from "../../support/family.ts";
import { navigate } from "../../support/navigation.ts";
import { checkPage } from "../../support/office.ts";

function shown(page: Page, name: string): Promise<string> {
  return page.locator(`dt:text-is("${name}") + dd code`).innerText();
}

export function connecting(family: Family): void {
  test("a member sets up a phone, sees its contact, and revokes it", async (t) => {
    const page = await family.phoneOf("ben", t, "#/");
    await navigate(page, "Phones and computers");
    await press(page, "Set up a phone…");
    await page.getByLabel("Name of the phone").fill("Pixel 8");
    await checkPage(page);
    await press(page, "Create the password");
    await page.getByText("Photos go to /camera/ben/pixel-8, which is private.").waitFor();
    await page.getByText("Has not connected yet").waitFor();
    await checkPage(page);

    const address = await shown(page, "Address");
    assert.equal(address, `${family.node.address}/dav/camera/ben/pixel-8/`);
    const password = await shown(page, "Password");
    let authorization = `Basic ${btoa(`${await shown(page, "User")}:${password}`)}`;
    const list = () =>
      fetch(address, { method: "PROPFIND", headers: { authorization, depth: "1" } });
    assert.equal((await list()).status, 207);
    await press(page, "Done");
    await page.getByText(password).waitFor({ state: "detached" });
    await page.getByText("Last contact:").waitFor();

    await press(page, "Set up a phone…");
    await page.getByLabel("Name of the phone").fill("Pixel 8");
    await page.locator("form:invalid").waitFor();
    await page.getByLabel("Yes, it is the same phone").check();
    await press(page, "Replace the password");
    assert.equal(await shown(page, "Address"), address);
    authorization = `Basic ${btoa(`ben:${await shown(page, "Password")}`)}`;
    await press(page, "Done");
    await page.getByText("Has not connected yet").waitFor();
    assert.equal((await list()).status, 207);

    await press(page, "Revoke…");
    await press(page, "Revoke it");
    await page.getByText("No device has a password.").waitFor();
    assert.equal((await list()).status, 401);
  });

  test("a computer gets its system's steps, and its password is replaced only knowingly", async (t) => {
    await family.callAs("ann", "action:password.create.v1", { device: "laptop" });
    const page = await family.phoneOf("ann", t, "#/connect");
    await press(page, "Connect a computer…");
    await page.getByLabel("Name of the computer").fill("Laptop");
    await page.getByText("Its password will stop working.").waitFor();
    await page.locator("form:invalid").waitFor();
    await page.getByLabel("Yes, disconnect the present laptop").check();
    await press(page, "Replace the password");
    await page.getByLabel("System").selectOption("KDE");
    await page.getByText("In Dolphin").waitFor();
    assert.match(await shown(page, "Address"), /^webdav:\/\/[^/]+\/dav\/$/);
    await page.getByLabel("System").selectOption("Windows");
    await page.getByText("FileSizeLimitInBytes").waitFor();
    await checkPage(page);
  });
}
