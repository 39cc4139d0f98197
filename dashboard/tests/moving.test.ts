// One address for the house: the page and other programs outlive each machine, in a real network.

import assert from "node:assert/strict";
import { randomBytes, X509Certificate } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, afterEach, before, describe, type TestContext, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { startAvahi } from "./home-network/avahi.ts";
import { skip } from "./home-network/host.ts";
import { HOST_NAMES, House, type Member, NAME, PAGE } from "./home-network/house.ts";
import { freshProfile } from "./home-network/phone.ts";
import { eventually } from "./home-network/program.ts";
import { Programs, type S3Keys, script } from "./home-network/programs.ts";
import { picture } from "./made-up/picture.ts";
import { choose, goTo, press } from "./support/capsules.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";

type Files = [name: string, bytes: Buffer][];

const MOVED = "This page has moved to the machine at";
const KIB = 1024;
const PLIST_AS_JSON = `import json, plistlib, sys
print(json.dumps(plistlib.load(open(sys.argv[1], "rb")), default=bytes.hex))`;

let house: House;
let browser: Browser;
let programs: Programs;
/** Of a person who may share folders. */
let token: string;

describe("a house of three machines", { skip }, () => {
  before(async () => {
    house = await House.wire();
    await house.begin();
    const authority = await house.authority();
    const { node } = house.first;
    ({ token } = await node.run<{ token: string }>("token", "new", "ann", "--role", "operator"));
    const keys = await node.run<S3Keys>("token", "new", "sync", "--s3", "--role", "writer");
    programs = new Programs(house.phone.host, authority, token, keys);
    browser = await house.phone.browser("trusting", authority);
  });
  afterEach(async () => {
    await house.phone.unthrottle();
    await Promise.all(house.members.map((member) => house.network.plugIn(member)));
    await house.isWhole();
  });
  after(async () => {
    await browser?.close();
    await house?.end();
  });

  test("the typed name leads to the page, and Avahi keeps its own name", async (t) => {
    const { first, phone } = house;
    await phone.resolvesTo(NAME, first.address);
    await phone.resolvesTo(`${first.host.name}.local`, first.address);
    const page = await (await freshProfile(t, browser)).newPage();
    await page.goto(`http://${NAME}:3000`);
    await page.getByRole("heading", { name: "Sign in" }).waitFor();
    assert.equal(new URL(page.url()).origin, PAGE);
    await page.getByText("Does your browser warn about this page?").click();
    const offer = page.getByRole("link", { name: "download the certificate" });
    assert.equal(await offer.getAttribute("href"), `${PAGE}/v1/authority`);
    const session = await page.context().newCDPSession(page);
    const { errors, data } = await session.send("Page.getAppManifest");
    assert.deepEqual([errors, JSON.parse(data ?? "{}").name], [[], "Althing"]);
  });

  test("Apple's devices get a profile that holds only the realm's authority", async (t) => {
    const page = await open(t, PAGE);
    await page.getByText("Does your browser warn about this page?").click();
    const [saved, response] = await Promise.all([
      page.waitForEvent("download"),
      page.waitForResponse(/format=mobileconfig/),
      page.getByRole("link", { name: "download the profile" }).click(),
    ]);
    assert.equal(saved.suggestedFilename(), "althing.mobileconfig");
    assert.equal(response.headers()["content-type"], "application/x-apple-aspen-config");
    const profile = JSON.parse(
      await house.phone.host.run("python3", "-c", PLIST_AS_JSON, await saved.path()),
    );
    const [payload, ...others] = profile.PayloadContent;
    assert.deepEqual(
      [profile.PayloadType, payload.PayloadType, others],
      ["Configuration", "com.apple.security.root", []],
    );
    assert.notEqual(payload.PayloadUUID, profile.PayloadUUID);
    const authority = new X509Certificate(await house.authority());
    assert.equal(payload.PayloadContent, authority.raw.toString("hex"));
  });

  test("a page at one member's address makes links with the name", async (t) => {
    const page = await open(t, `https://${house.member("cellar").address}:3000`);
    assert.ok((await share(page, "/links/")).startsWith(`${PAGE}/#token=`));
  });

  for (const name of HOST_NAMES) {
    test(`everything goes on when the ${name} machine falls silent`, (t) => {
      const victim = house.member(name);
      return outlive(t, victim, `/${name}/`, () => house.network.pullCable(victim));
    });
  }

  test("everything goes on when a node is killed", async (t) => {
    const { first } = house;
    try {
      await outlive(t, first, "/killed/", () => first.node.kill());
    } finally {
      await first.node.kill();
      await first.node.start(["up"]);
    }
  });

  test("an action that met a dead machine is not sent again", async (t) => {
    const { first } = house;
    const page = await house.leadingTo(first, () => open(t));
    await goTo(page, "#/files/links/");
    await press(page, "Share…");
    const actions: string[] = [];
    await page.route("**/v1/call", async (route) => {
      if (route.request().postData()?.includes("action:")) {
        actions.push(new URL(route.request().url()).origin);
        await house.network.pullCable(first);
      }
      await route.continue();
    });
    await press(page, "Create the link");
    await page.getByText("This may or may not have gone through.").waitFor();
    await page.getByText("The page is connected again").waitFor();
    assert.deepEqual(actions, [PAGE]);
  });

  test("an upload on slow Wi-Fi stays at its member", async (t) => {
    const page = await house.leadingTo(house.first, () => open(t));
    await goTo(page, "#/files/slow/");
    const apart = `https://${house.first.address}:3000/healthz`;
    const asked: URL[] = [];
    page.on("request", (request) => asked.push(new URL(request.url())));
    await house.phone.throttle("400kbit");
    await choose(page, [["film", randomBytes(1024 * KIB)]]);
    // Twice, the page's probe was stuck behind the upload, and the page sought a second opinion.
    await eventually(() => assert.ok(asked.filter((url) => url.href === apart).length > 1));
    await house.phone.unthrottle();
    await page.getByText("1 of 1 file added.").waitFor();
    const pieces = asked.filter(({ pathname }) => pathname.startsWith("/v1/capsules/"));
    assert.deepEqual(
      pieces.map(({ origin }) => origin),
      [PAGE],
    );
    assert.equal(await page.getByText(MOVED).count(), 0);
  });

  test("a token for one node stays signed in while that node is away", async (t) => {
    const { first, network, phone } = house;
    const local = readFileSync(join(first.node.data, "callers/local.token"), "utf8").trim();
    const page = await house.leadingTo(first, () => open(t, PAGE, local));
    await network.pullCable(first);
    await page.getByText("The other machines do not accept this sign-in.").waitFor();
    await check(page);

    // Without its old connections, the browser asks for the name again, and gets a 401 at its own origin.
    await phone.resolvesTo(NAME, ...house.others(first).map(({ address }) => address));
    const refused = page.waitForResponse((it) => it.status() === 401 && it.url().startsWith(PAGE));
    await phone.changeAddresses();
    await page.reload();
    await refused;
    await page.getByText("The other machines do not accept this sign-in.").waitFor();

    await network.plugIn(first);
    await page.getByRole("heading", { name: "Machines" }).waitFor();
  });

  test("a phone that trusts only one node is told why its page cannot move", async (t) => {
    const { first, network, phone } = house;
    const own = await first.host.run("curl", "--silent", "http://127.0.0.1:3000/v1/certificate");
    const old = await phone.browser("released", own);
    const page = await open(t, `https://${first.address}:3000`, token, old);
    t.after(() => old.close());
    await page.getByText("This device cannot reach the other machines yet").click();
    await check(page);
    await network.pullCable(first);
    await page.getByText("have the house's certificate installed").waitFor();
    await check(page);
  });

  test("a stranger who answers for the name gets no token", async (t) => {
    const { network, phone, members } = house;
    t.after(() => Promise.all(members.map((member) => network.setMulticast(member, "on"))));
    const page = await open(t);
    const profile = page.context();
    await page.close();

    // Avahi announces the host's name, `home`, and the members hear no more questions.
    for (const member of members) await network.setMulticast(member, "off");
    await eventually(() => assert.rejects(phone.resolve(NAME)));
    const { host, address } = await network.add("home", 66);
    t.after(() => host.end());
    await startAvahi(host);
    const [key, certificate] = [join(host.home, "key"), join(host.home, "certificate")];
    await host.script(
      `openssl req -x509 -newkey rsa:2048 -nodes -keyout ${key} -out ${certificate} \
        -subj /CN=${NAME} -addext subjectAltName=DNS:${NAME}`,
    );
    const stranger = host.start(process.execPath, script("stranger"), key, certificate);
    await stranger.prints("listening");
    await phone.resolvesTo(NAME, address);

    const guest = await (await freshProfile(t, browser)).newPage();
    await assert.rejects(guest.goto(`${PAGE}/#token=${token}`), /ERR_CERT_AUTHORITY_INVALID/);

    // Without its old connections and addresses, the signed-in browser meets the stranger too.
    await phone.changeAddresses();
    const bookmark = await profile.newPage();
    await bookmark.goto(PAGE);
    await bookmark.getByText(MOVED).waitFor();
    await bookmark.getByRole("heading", { name: "Machines" }).waitFor();

    // A client may refuse to go on, or turn to the members of its token.
    const countConnections = () => stranger.lines.filter((line) => line === "connection").length;
    await bookmark.close();
    const before = countConnections();
    const watches = programs.watches("/stranger/", await write(house.first, "/stranger/begun"));
    await eventually(() => {
      assert.ok(watches.every((watch) => !watch.isRunning || watch.lines.length > 0));
      assert.ok(countConnections() >= before + watches.length);
    });
    assert.deepEqual(
      stranger.lines.filter((line) => line.startsWith("request")),
      [],
    );
  });
});

/** The page, rclone and both watches are busy with `victim` when it fails. */
async function outlive(t: TestContext, victim: Member, folder: string, fail: () => Promise<void>) {
  const { phone } = house;
  const survivors = house.others(victim);
  const survivor = survivors[0] ?? assert.fail("no survivor");
  const [photos, papers] = [files("photo", ".png"), files("paper", ".pdf")];
  for (const [name, bytes] of papers) phone.host.file(folder + name, bytes);
  const marker = `${folder}begun`;
  const from = await write(survivor, marker);

  const { page, link, watches, sync } = await house.leadingTo(victim, async () => {
    const watches = programs.watches(folder, from);
    const sync = programs.sync(join(phone.host.home, folder), `${folder.slice(1)}papers`);
    t.after(() => Promise.all([...watches, sync].map((program) => program.stop())));
    const page = await open(t);
    const link = await share(page, `${folder}photos/`);
    await Promise.all([...watches.map((watch) => watch.prints(marker)), sync.prints("Copied")]);
    await assertInUse(victim, page);
    await phone.throttle("1mbit");
    await choose(page, photos, "Add photos");
    await page.getByText(/^[1-9] of \d+ files added/).waitFor();
    return { page, link, watches, sync };
  });

  await fail();
  const failedMs = Date.now();
  const allAdded = page.getByText(`${photos.length} of ${photos.length} files added.`);
  assert.equal(await allAdded.count(), 0, "the upload was under way");
  await phone.unthrottle();
  sync.signal("SIGUSR2");

  // The browser still has the dead address for the name.
  const bookmark = await page.context().newPage();
  const opened = bookmark.goto(`${PAGE}/#/people`);
  await page.getByText(MOVED).waitFor();
  t.diagnostic(`the page moved after ${Date.now() - failedMs} ms`);
  await opened;
  await bookmark.getByRole("listitem").getByText("ann", { exact: true }).waitFor();
  t.diagnostic(`the bookmark was open after ${Date.now() - failedMs} ms`);
  await bookmark.close();
  await allAdded.waitFor();
  await check(page);
  await assertStored(survivor, `${folder}photos`, photos);

  await goTo(page, "#/log");
  const last = `${folder}ended`;
  assert.equal(await sync.ended, 0, sync.lines.join("\n"));
  await assertStored(survivor, `${folder}papers`, papers);
  await write(survivor, last);
  await page.getByText(`put ${last}`).waitFor();

  for (const watch of watches) {
    await watch.prints(last);
    const named = (kind: string) => watch.lines.filter((key) => key.startsWith(folder + kind));
    assert.deepEqual(named("begun"), [marker]);
    assert.deepEqual(
      named("photos/"),
      photos.map(([name]) => `${folder}photos/${name}`),
    );
    // rclone repeats a put whose answer was lost, and may do so after all other files.
    const lastPuts = named("papers/").filter((key, at, keys) => keys.lastIndexOf(key) === at);
    assert.deepEqual(lastPuts, await oldestFirst(survivor, `${folder}papers/`));
  }

  await phone.resolvesTo(NAME, ...survivors.map(({ address }) => address));
  const guest = await (await freshProfile(t, browser)).newPage();
  await guest.goto(link);
  await guest.getByRole("button", { name: "photo-0.png" }).locator("img").waitFor();
}

async function assertInUse(member: Member, page: Page): Promise<void> {
  const { node } = await page.evaluate(() => fetch("/v1/identity").then((it) => it.json()));
  assert.equal(node, await keyOf(member));
  assert.equal(await page.getByText(MOVED).count(), 0);
  for (const [program, port] of Object.entries({ rclone: 9000, python: 3000, node: 3000 })) {
    assert.ok((await house.connectedTo(program, port)).includes(member.host.name), program);
  }
}

/** Opens the page signed in, and waits until the browser has kept it. */
async function open(t: TestContext, origin = PAGE, as = token, within = browser): Promise<Page> {
  const page = await (await freshProfile(t, within)).newPage();
  await page.goto(`${origin}/#token=${as}`);
  await page.getByRole("heading", { name: "Machines" }).waitFor();
  await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
  return page;
}

/** Opens `folder`, and makes a link to it. */
async function share(page: Page, folder: string): Promise<string> {
  await goTo(page, `#/files${folder}`);
  await press(page, "Share…");
  await page.getByText("The link works only in your home network").waitFor();
  await press(page, "Create the link");
  const link = await page.locator(".secret code").innerText();
  await press(page, "Done");
  return link;
}

/** Pictures with random bytes at their end. The first is tiny, and the last takes two pieces. */
function files(stem: string, ending: string): Files {
  return [1, 300, 310, 320, 1100].map((kib, at) => [
    `${stem}-${at}${ending}`,
    Buffer.concat([picture(), randomBytes(kib * KIB)]),
  ]);
}

/** Writes a key, and gives the index of its entry. */
async function write({ node }: Member, key: string): Promise<number> {
  return (await node.run<{ modify: number }>("kv", "put", key, "1")).modify;
}

async function keyOf({ host }: Member): Promise<string> {
  return JSON.parse(await host.run("curl", "--silent", "http://127.0.0.1:3000/v1/identity")).node;
}

async function assertStored({ node, host }: Member, folder: string, wanted: Files): Promise<void> {
  const copy = mkdtempSync(join(host.home, "copy-"));
  await node.printed("file", "get", `${folder}/`, copy);
  assert.deepEqual(
    readdirSync(copy).sort(),
    wanted.map(([name]) => name),
  );
  for (const [name, bytes] of wanted) assert.ok(bytes.equals(readFileSync(join(copy, name))), name);
}

/** The files below `prefix`, in the order of their last writes. */
async function oldestFirst({ node }: Member, prefix: string): Promise<string[]> {
  type Listing = { capsules: { path: string; revision: number }[] };
  const { capsules } = await node.run<Listing>("file", "list", prefix);
  return capsules.sort((a, b) => a.revision - b.revision).map(({ path }) => path);
}

async function check(page: Page): Promise<void> {
  await checkWidth(page, page.url());
  await checkAccess(page, page.url());
}
