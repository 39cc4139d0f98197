// What phones do to the page: they forget its sign-in, close its tab, and keep old browsers.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { goTo, press } from "./support/capsules.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { Family } from "./support/family.ts";

const family = new Family();

before(() => family.begin());
after(() => family.end());

async function shownCode(page: Page): Promise<string> {
  const code = await page.getByLabel("Sign-in code").locator("code").innerText();
  await checkWidth(page, "a code");
  await checkAccess(page, "a code");
  return code;
}

async function forgetAndEnter(page: Page, code: string): Promise<void> {
  await page.evaluate(() => localStorage.clear());
  await page.reload();
  await page.getByLabel("Your code").fill(code);
  await press(page, "Sign in");
}

function upload(page: Page, ...names: string[]): Promise<void> {
  const files = names.map((name) => ({ name, mimeType: "text/plain", buffer: Buffer.from(name) }));
  return page.locator("input[type=file][multiple]").first().setInputFiles(files);
}

test("a person's own code signs them in once", async (t) => {
  const page = await family.phoneOf("ben", t, "#/connect");
  await press(page, "Show a code");
  const code = await shownCode(page);
  await forgetAndEnter(page, code);
  await page.getByRole("heading", { name: "Phones and computers" }).waitFor();
  await forgetAndEnter(page, code);
  await page.getByText("That code did not work.").waitFor();
  await checkWidth(page, "the sign-in");
  await checkAccess(page, "the sign-in");
});

test("a code also works in the field for an address", async (t) => {
  const page = await family.phoneOf("ben", t, "#/connect");
  await press(page, "Show a code");
  const code = await shownCode(page);
  await page.evaluate(() => localStorage.clear());
  await page.reload();
  await page.getByLabel("Or paste the address").fill(code);
  await press(page, "Sign in");
  await page.getByRole("heading", { name: "Phones and computers" }).waitFor();
});

test("an owner's code brings a person back to their private folder", async (t) => {
  await family.put("/home/ben/diary.txt", "dear diary");
  await family.node.run("private", "add", "/home/ben", "ben");
  const ben = await family.phoneOf("ben", t, "#/files/home/ben/");
  const ann = await family.phoneOf("ann", t, "#/people");
  const row = ann.getByRole("listitem").filter({ hasText: "ben" });
  await row.getByRole("button", { name: "Show a code" }).click();
  await forgetAndEnter(ben, await shownCode(ann));
  await ben.getByText("diary.txt").waitFor();
  await row.getByText("Signed in:").waitFor();
  assert.equal(await row.locator("code").count(), 0);
  await press(ann, "Show another code");
  await shownCode(ann);
});

test("somebody who may only view is offered a phone once they may write, without a reload", async (t) => {
  const added = await family.node.call("action:person.add.v1", { name: "Vera", role: "reader" });
  const link = `${family.node.address}/#token=${(added as { token: string }).token}`;
  const page = await family.follow(t, link, "#/connect");
  await page.getByRole("button", { name: "Connect a computer…" }).waitFor();
  const setUp = page.getByRole("button", { name: "Set up a phone…" });
  assert.equal(await setUp.count(), 0);
  await family.node.run("private", "add", "/camera/vera", "vera");
  await setUp.click({ timeout: 8_000 });
  await press(page, "Create the password");
  await page.getByText("Photos go to /camera/vera/phone").waitFor();
});

test("a member signs out a lost phone from her laptop, and keeps her private folder", async (t) => {
  const { token } = await family.node.run<{ token: string }>("person", "add", "Cléo");
  const link = `${family.node.address}/#token=${token}`;
  const phone = await family.follow(t, link, "#/files/");
  await phone.getByRole("link", { name: "/home/cleo/" }).click();
  await phone.getByRole("heading", { name: "cleo" }).waitFor();
  const laptop = await family.phoneOf("ben", t, "#/connect");
  await upload(phone, "diary.txt");
  await phone.getByText("1 of 1 file added").waitFor();
  await goTo(phone, "#/connect");
  await press(phone, "Show a code");
  await forgetAndEnter(laptop, await shownCode(phone));

  const lost = laptop.getByRole("listitem").filter({ hasText: "first link" });
  await lost.getByRole("button", { name: "Sign out…" }).dblclick();
  await checkWidth(laptop, "the devices");
  await checkAccess(laptop, "the devices");
  await press(laptop, "Sign it out");
  await lost.waitFor({ state: "detached" });
  await phone.getByLabel("Your code").waitFor();

  await press(laptop, "Show a code");
  await forgetAndEnter(phone, await shownCode(laptop));
  await phone.getByRole("heading", { name: "Phones and computers" }).waitFor();
  await goTo(phone, "#/files/home/cleo/");
  await phone.getByText("diary.txt").waitFor();
  await family.node.run("private", "open", "/home/cleo");
  await phone.getByText("Others can see what you add here.").waitFor();
});

test("an upload renews its wake lock, and the next visit says what was left", async (t) => {
  const page = await family.phoneOf("ben", t, "#/files/left/");
  await page.getByRole("heading", { name: "left" }).waitFor();
  await page.route(/\/v1\/capsules\/.*b\.txt/, () => {});
  const locks = await page.evaluateHandle(() => {
    const locks = { requested: 0 };
    navigator.wakeLock.request = () => {
      locks.requested += 1;
      return Promise.reject(new Error("the battery is low"));
    };
    return locks;
  });
  await upload(page, "a.txt", "b.txt", "c.txt");
  await page.getByText("1 of 3 files added").waitFor();
  await page.evaluate(() => document.dispatchEvent(new Event("visibilitychange")));
  assert.deepEqual(await locks.jsonValue(), { requested: 2 });

  const next = await page.context().newPage();
  await next.goto(page.url());
  await next.getByText("a.txt").waitFor();
  const note = next.getByText("The page was closed with 2 files left to upload.");
  assert.equal(await note.count(), 0, "the first tab is still at work");
  await page.close();
  await next.reload();
  await note.waitFor();
  await checkAccess(next, "unfinished uploads");
  await next.getByLabel("Unfinished files").getByRole("button").click();
  await upload(next, "a.txt", "b.txt", "c.txt");
  await next.getByText("2 of 3 files added, 1 already there").waitFor();
  assert.doesNotMatch(await next.evaluate(() => Object.keys(localStorage).join()), /unfinished/);
});

test("the oldest browsers upload, and older ones are told so", async (t) => {
  const page = await family.phoneOf("ben", t, "#/files/old/");
  await page.addInitScript(() => {
    for (const name of ["any", "timeout"]) Reflect.deleteProperty(AbortSignal, name);
    for (const name of ["toReversed", "toSorted", "toSpliced", "with"]) {
      Reflect.deleteProperty(Array.prototype, name);
    }
    Reflect.deleteProperty(URL, "canParse");
    Reflect.deleteProperty(Navigator.prototype, "wakeLock");
  });
  await page.reload();
  await upload(page, "a.txt");
  await page.getByText("1 of 1 file added").waitFor();
  const copies = () => {
    const list = [2, 3, 1];
    return [list.toReversed(), list.toSorted(), list.toSpliced(1, 1), list.with(-1, 9), list];
  };
  assert.deepEqual(await page.evaluate(copies), copies());

  await page.addInitScript(() => Reflect.deleteProperty(AbortSignal.prototype, "throwIfAborted"));
  await page.reload();
  await page.getByRole("heading", { name: "This browser is too old" }).waitFor();
  assert.equal(await page.getByRole("navigation").count(), 0);
});
