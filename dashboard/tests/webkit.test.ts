// A person's day in the engine of every browser on an iPhone.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Machine } from "./support/node.ts";
import { placeAt } from "./support/photos.ts";
import { WebKit } from "./support/webkit.ts";

const node = new Machine();
const browser = new WebKit();

before(() => Promise.all([node.up(), browser.begin()]));
after(() => Promise.all([node.remove(), browser.end()]));

/** Runs in the page. */
function isDrawn(selector: string): boolean {
  return [...document.querySelectorAll<HTMLImageElement>(selector)].some(
    (it) => it.naturalWidth > 0,
  );
}

test("in WebKit, a person signs in by link and by code, uploads photos and views them", async () => {
  const { address } = node;
  const { token } = await node.run<{ token: string }>("token", "new", "ben", "--role", "household");
  await browser.open(`${address}/#token=${token}`);
  await browser.shows("Photos");

  const headers = { authorization: `Bearer ${token}` };
  const made = await fetch(`${address}/v1/sign-in/code`, { method: "POST", headers, body: "{}" });
  await browser.run(() => localStorage.clear());
  await browser.open(`${address}/`);
  await browser.type("input.code", (await made.json()).code);
  await browser.click("button[type=submit]");
  await browser.shows("Photos");

  const photos = {
    "a.jpg": placeAt("2019:07:04 12:00:00"),
    "b.jpg": placeAt("2020:07:04 12:00:00"),
  };
  await browser.open(`${address}/#/files/summer/`);
  await browser.shows("summer");
  await browser.choose("input[type=file][multiple]", photos);
  await browser.shows("2 of 2 files added");
  for (const [name, bytes] of Object.entries(photos)) {
    const stored = await node.fetch(`/v1/capsules/summer/${name}`);
    assert.deepEqual(Buffer.from(await stored.arrayBuffer()), bytes);
  }

  await browser.until(() => document.querySelectorAll(".grid button img").length === 2);
  await browser.click(".grid button:has(img)");
  await browser.shows("1 of 2 ·");
  await browser.until(isDrawn, "dialog.viewer img");
  await browser.click("dialog.viewer [aria-label=Next]");
  await browser.shows("2 of 2 ·");
  await browser.until(isDrawn, "dialog.viewer img");
  await browser.click("dialog.viewer [aria-label=Close]");
  await browser.until(() => document.querySelector("dialog.viewer") === null);
});
