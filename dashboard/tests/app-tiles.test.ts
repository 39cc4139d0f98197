// The page's side of opening an app, with answers that no real node gives on demand.

import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import type { Page } from "playwright-core";
import { MadeUpWorld } from "./made-up/world.ts";
import { goTo, press } from "./support/capsules.ts";
import { offered, signOut } from "./support/navigation.ts";
import { checkPage } from "./support/office.ts";
import { HARMLESS, HOSTILE } from "./support/world.ts";

const LIST = "query:app.list.v1";
const OPEN = "action:app.open.v1";
const SIGN_OUT = "action:app.sign_out.v1";
const FROM_APP = "#/apps/shop/open?path=%2Fa%3Fb%3D%2520%26token%3Dc&state=s1";
const LISTED = { output: { apps: [{ name: "shop", title: HOSTILE, description: HOSTILE }] } };
const OPENED = { output: { url: "/shop" } };

const world = new MadeUpWorld();
before(() => world.begin());
after(() => world.end());

/** Loads the page, with the node's answers to some operations replaced. */
async function open(t: TestContext, answers: Record<string, object>): Promise<Page> {
  const page = await world.open("#/", "phone", true);
  t.after(() => page.context().close());
  await page.route("**/v1/call", (route) => {
    const json = answers[route.request().postDataJSON().operation];
    return json ? route.fulfill({ json, status: "error" in json ? 400 : 200 }) : route.continue();
  });
  await serveApp(page, "<h1>The shop</h1>");
  await page.reload();
  return page;
}

async function serveApp(page: Page, body: string): Promise<void> {
  await page.route("**/shop", (route) => route.fulfill({ contentType: "text/html", body }));
}

test("a tile shows markup as text, opens with one tap, and Back returns", async (t) => {
  const page = await open(t, { [LIST]: LISTED, [OPEN]: OPENED });
  const tile = page.getByRole("link", { name: HARMLESS });
  await tile.waitFor();
  await checkPage(page);
  await tile.tap();
  await page.getByText("The shop").waitFor();
  await page.goBack();
  await tile.waitFor();
});

test("an owner reads the node's advice on an app's address", async (t) => {
  const advice = "shop-attic.lan needs its own entry";
  const apps = [{ name: "shop", title: "Shop", description: "", advice }];
  const page = await open(t, { [LIST]: { output: { apps } } });
  await goTo(page, "#/apps");
  await page.getByText(advice).waitFor();
});

test("a disabled app leads an owner to its extension", async (t) => {
  const apps = [{ name: "shop", title: "Shop", description: "", is_disabled: true }];
  const error = { kind: "conflict", message: "the app shop is disabled" };
  const page = await open(t, { [LIST]: { output: { apps } }, [OPEN]: { error } });
  await goTo(page, "#/apps/shop/open");
  await page.getByRole("link", { name: "Enable it under Extensions." }).click();
  await page.waitForURL(/#\/extensions\/shop$/);
});

test("the way to an app survives signing in, by the form or by a link", async (t) => {
  const link = await world.node.page();
  const paste = async (page: Page) => {
    await page.getByLabel("Or paste the address").fill(link);
    await press(page, "Sign in");
  };
  for (const signIn of [paste, (page: Page) => goTo(page, link)]) {
    const page = await open(t, { [OPEN]: OPENED });
    await signOut(page);
    await goTo(page, FROM_APP);
    await page.getByText("The app opens as soon as").waitFor();
    const asked = page.waitForRequest((request) => request.postDataJSON()?.operation === OPEN);
    await signIn(page);
    assert.deepEqual((await asked).postDataJSON().input, {
      name: "shop",
      origin: new URL(link).origin,
      path: "/a?b=%20&token=c",
      state: "s1",
      spare: false,
    });
    await page.getByText("The shop").waitFor();
  }
});

test("an app that keeps sending the browser back causes no loop", async (t) => {
  const page = await open(t, { [OPEN]: OPENED });
  await serveApp(page, `<script>location.replace("/${FROM_APP}")</script>`);
  await goTo(page, FROM_APP);
  await page.getByText("The app keeps asking you to sign in.").waitFor();
  await checkPage(page);
  await serveApp(page, "<h1>The shop</h1>");
  await press(page, "Try again");
  await page.getByText("The shop").waitFor();
});

test("a token for only an app starts at its tile", async (t) => {
  const grants = [{ program: "app", method: "visit", prefix: "shop/" }];
  const page = await open(t, { [LIST]: LISTED, "query:access.key.v1": { output: { grants } } });
  await page.getByRole("link", { name: HARMLESS }).waitFor();
  assert.deepEqual(await offered(page), []);
});

test("with an older node, the home page works and Apps says why it is empty", async (t) => {
  const error = { kind: "not-found", cause: "unknown-operation", message: "no operation" };
  const page = await open(t, { [LIST]: { error } });
  await page.getByRole("heading", { name: "Machines" }).waitFor();
  await goTo(page, "#/apps");
  await page.getByText("This machine needs an upgrade to show this.").waitFor();
  assert.equal(await page.getByRole("alert").count(), 0);
});

test("a sign-out that did not reach the apps says so", async (t) => {
  const error = { kind: "unavailable", message: "no leader" };
  const page = await open(t, { [SIGN_OUT]: { error } });
  await signOut(page);
  await page.getByText("You may still be signed in to apps.").waitFor();
});
