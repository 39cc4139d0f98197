// Apps in a real network, and in a browser that checks certificates.

import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import type { Page } from "playwright-core";
import { skip } from "./home-network/host.ts";
import { House, PAGE } from "./home-network/house.ts";
import { freshProfile } from "./home-network/phone.ts";
import { addItem, NEIGHBOUR, SHOPPING, Shop, SPARE } from "./home-network/shop.ts";
import { goTo, press } from "./support/capsules.ts";
import { signOut } from "./support/navigation.ts";
import { checkPage, shows } from "./support/office.ts";

const RELOAD_PROMISED_MS = 15_000;

let house: House;
let shop: Shop;

describe("apps on three machines", { skip }, () => {
  before(async () => {
    house = await House.wire();
    await house.begin();
    shop = await Shop.install(house);
  });
  after(async () => {
    await shop?.browser.close();
    await house?.end();
  });

  test("a bookmark leads through the page's sign-in to its place in the app", async (t) => {
    const page = await (await freshProfile(t, shop.browser)).newPage();
    const bookmark = `${SHOPPING}/?aisle=a%26b&all`;
    await page.goto(bookmark);
    await page.getByLabel("Or paste the address").fill(await shop.newToken("cleo"));
    await press(page, "Sign in");
    await page.getByText("Signed in as cleo").waitFor();
    assert.equal(page.url(), bookmark);
  });

  test("Back returns to the page, and signing out there signs out of the app", async (t) => {
    const page = await shop.openList(t, "dora");
    await page.goBack();
    const answered = page.waitForResponse(
      (response) => response.request().postDataJSON()?.operation === "action:app.sign_out.v1",
    );
    await signOut(page);
    await answered;
    await page.goto(SHOPPING);
    await page.getByRole("heading", { name: "Sign in" }).waitFor();
  });

  test("an app's script gets neither the page's token nor its API", async (t) => {
    const app = await shop.openList(t, "emil");
    const page = await popUp(app, PAGE);
    const token = await page.evaluate(() => localStorage.getItem("althing.token"));
    assert.ok(token);
    assert.deepEqual(await storageOf(app), { cookies: "", keys: [] });
    assert.equal(await readPopUp(app), null);

    // Even a token that it has obtained elsewhere is of no use at this origin.
    const call = {
      method: "POST",
      credentials: "omit",
      headers: { authorization: `Bearer ${token}` },
      body: JSON.stringify({ operation: "query:house.show.v1", input: {} }),
    };
    assert.equal(await statusOf(page, `${PAGE}/v1/call`, call), 200);
    assert.equal(await statusOf(app, `${PAGE}/v1/call`, call), "blocked");
    assert.equal(await statusOf(app, `${SHOPPING}/v1/call`, call), 401);
    const signedIn = { ...call, credentials: "same-origin" };
    assert.equal(await statusOf(app, `${SHOPPING}/v1/call`, signedIn), 404);
  });

  test("an app's script cannot read or change another app", async (t) => {
    const list = await shop.openList(t, "finn");
    await list.evaluate('document.cookie = "own=1"; localStorage.setItem("own", "1")');
    assert.deepEqual(await storageOf(list), { cookies: "own=1", keys: ["own"] });
    const neighbour = await list.context().newPage();
    await neighbour.goto(NEIGHBOUR);
    await neighbour.getByText("Signed in as finn").waitFor();

    assert.deepEqual(await storageOf(neighbour), { cookies: "", keys: [] });
    await popUp(neighbour, SHOPPING);
    assert.equal(await readPopUp(neighbour), null);
    const items = `${SHOPPING}/items`;
    assert.equal(await statusOf(list, items), 200);
    assert.equal(await statusOf(neighbour, items), "blocked");
    assert.equal(await statusOf(neighbour, items, { mode: "no-cors" }), "blocked");

    const put = { method: "PUT", body: "planted" };
    assert.equal(await statusOf(neighbour, `${items}/planted`, put), "blocked");
    // A form needs no preflight, so it is the node that must refuse.
    await neighbour.setContent(
      `<form method="post" action="${items}"><button>Send</button></form>`,
    );
    const [posted] = await Promise.all([
      neighbour.waitForResponse(items),
      press(neighbour, "Send"),
    ]);
    assert.equal(posted.status(), 403);
    assert.doesNotMatch(await house.first.node.printed("kv", "list", "/shopping/"), /planted/);
  });

  test("an app's script cannot forge its visitor", async (t) => {
    const app = await shop.openList(t, "gus");
    await app.evaluate('document.cookie = "__Host-althing-app=ann; Path=/; Secure"');
    const answer = await app.evaluate(async () => {
      const headers = { "althing-visitor": "ann", "althing-hook": "door" };
      return (await fetch("/items", { headers })).json();
    });
    assert.equal(answer.visitor, "gus");
  });

  test("an app has the node's service worker, and cannot register its own", async (t) => {
    const app = await shop.openList(t, "gwen");
    const worker = await app.evaluate(
      "navigator.serviceWorker.ready.then((it) => it.active.scriptURL)",
    );
    assert.equal(worker, `${SHOPPING}/.althing/worker.js`);
    await assert.rejects(app.evaluate('navigator.serviceWorker.register("/items")'), /403/);
  });

  test("a revoked person is out at the next request", async (t) => {
    const app = await shop.openList(t, "hal");
    await house.member("kitchen").node.run("token", "revoke", "hal");
    assert.equal(await statusOf(app, "/items"), 403);
    assert.equal(await statusOf(app, "/style.css"), 403);
    await app.reload();
    await app.getByRole("heading", { name: "No access" }).waitFor();
  });

  test("an owner sees the address and visitors, and creates and revokes a webhook", async (t) => {
    const page = await shop.signIn(t, "ida", "operator");
    await house.first.node.run("grant", "ida", "sys/put|delete", "--prefix", "/.althing");
    await page.reload();
    await goTo(page, "#/extensions/neighbour");
    await shows(page, "Web app", NEIGHBOUR);
    await shows(page, "Web app", "the role household");
    await page.getByLabel("Name of the sender").fill("Kühlschrank");
    await press(page, "Create a webhook");
    const url = await page.getByLabel("New webhook").locator("code").innerText();
    await checkPage(page);
    await press(page, "Done");
    await page.getByText(url).waitFor({ state: "detached" });

    const { host } = house.phone;
    const authority = host.file("althing.crt", await house.authority());
    const send = () => host.run("curl", "-fsS", "--cacert", authority, url);
    assert.equal(JSON.parse(await send()).visitor, null);
    const hook = page
      .getByLabel("Webhooks")
      .getByRole("listitem")
      .filter({ hasText: "kuhlschrank" });
    for (const name of ["Revoke…", "Revoke it"]) await hook.getByRole("button", { name }).click();
    await hook.waitFor({ state: "detached" });
    await assert.rejects(send, /error: 404/);
  });

  // This one comes last, because the machine stays unplugged.
  test("two people keep their list and sign-in when the serving machine falls silent", outlive);
});

async function outlive(t: TestContext): Promise<void> {
  const { first } = house;
  const [ann, bob] = await house.leadingTo(first, async () => {
    await house.phone.resolvesTo(new URL(SHOPPING).hostname, first.address);
    return [await shop.openList(t, "ann"), await shop.openList(t, "bob")] as const;
  });
  const place = "?aisle=a%26b";
  await ann.goto(`${SHOPPING}/${place}`);
  // It lacks the page's token, so it cannot sign in again unnoticed.
  const restarted = await freshProfile(t, shop.browser);
  await restarted.addCookies(await bob.context().cookies());
  await addItem(ann, "milk");
  await Promise.all([addItem(ann, "eggs"), addItem(bob, "bread")]);
  await bob.goto(PAGE);
  const tile = bob.getByRole("link", { name: "Shopping list" });
  await tile.waitFor();

  await house.network.pullCable(first);
  const failedMs = Date.now();
  const recover = async (what: string, page: Page, name: string, action: Promise<unknown>) => {
    await action;
    await page.getByText(`Signed in as ${name}`).waitFor();
    t.diagnostic(`${what}: ${Date.now() - failedMs} ms, promised within ${RELOAD_PROMISED_MS} ms`);
    const items = await page.getByLabel("To buy").locator(".name").allInnerTexts();
    assert.deepEqual(items.sort(), ["bread", "eggs", "milk"]);
  };
  await Promise.all([
    recover("one reload", ann, "ann", ann.reload({ waitUntil: "commit" })),
    recover("one tap on the tile", bob, "bob", tile.tap()),
  ]);
  // A browser that had waited for its cache to run out would be at the usual host.
  for (const page of [ann, bob]) assert.match(page.url(), SPARE);
  assert.equal(new URL(ann.url()).search, place);
  await addItem(ann, "tea");
  await shows(bob, "To buy", "tea");

  const survivors = house.others(first).map(({ address }) => address);
  await house.phone.resolvesTo(new URL(SHOPPING).hostname, ...survivors);
  const later = await restarted.newPage();
  await later.goto(SHOPPING);
  await later.getByText("Signed in as bob").waitFor();
  await shows(later, "To buy", "tea");
}

/** Fetches as a script of `page` would, with cookies. */
function statusOf(page: Page, url: string, options: object = {}): Promise<number | "blocked"> {
  return page.evaluate(
    ({ url, options }) =>
      fetch(url, { credentials: "include", ...options }).then(
        ({ status }) => status,
        () => "blocked" as const,
      ),
    { url, options },
  );
}

function storageOf(page: Page): Promise<{ cookies: string; keys: string[] }> {
  return page.evaluate(() => ({
    cookies: document.cookie,
    keys: [localStorage, sessionStorage].flatMap(Object.keys),
  }));
}

/** Lets a script of `page` open a window, and keep its handle. */
async function popUp(page: Page, url: string): Promise<Page> {
  const [opened] = await Promise.all([
    page.context().waitForEvent("page"),
    page.evaluate(`void (window.popUp = open("${url}"))`),
  ]);
  await opened.getByRole("heading", { level: 1 }).waitFor();
  return opened;
}

/** The first storage key of that window, if the script can get at it. */
function readPopUp(page: Page): Promise<string | null> {
  return page.evaluate("try { popUp.localStorage.key(0) } catch { null }");
}
