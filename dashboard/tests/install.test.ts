// The buttons of the empty parts, and the samples, against a real node.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { after, before, test } from "node:test";
import { complaints } from "./support/browser.ts";
import { bundled } from "./support/bundle.ts";
import { goTo, press, Shelf } from "./support/capsules.ts";
import { imapServer } from "./support/imap.ts";
import { checkPage, shows } from "./support/office.ts";
import { until } from "./support/until.ts";

const INSTALL = "action:package.install.v1";
/** The bundled copy of the binary has no second program beside it. */
const MODELS = resolve(process.env.ALTHING_BIN ?? "", "../althing-models");
const SAMPLES = ["--samples", "--board", "simulated", "--set", `ai.program=${MODELS}`];

class Empty extends Shelf {
  protected override async furnish(): Promise<void> {}
}

const dir = mkdtempSync(join(tmpdir(), "althing-bundle-"));
const house = new Empty();
const { node } = house;

before(async () => {
  const whole = ["photos"];
  process.env.ALTHING_BIN = await bundled(process.env.ALTHING_BIN ?? "", dir, whole);
  await house.begin();
});
after(async () => {
  await house.end();
  rmSync(dir, { recursive: true });
});

async function keys(prefix: string): Promise<string[]> {
  const page = await node.call("query:kv.list.v1", { prefix, keys_only: true });
  return (page as { items: { key: string }[] }).items.map(({ key }) => key);
}

function measure(series: string): Promise<unknown> {
  const times = { time_us: Date.now() * 1_000, interval_us: 3_600_000_000 };
  const reading = { value: 50, unit: "%", quality: "good", ...times };
  return node.put(`/readings/${series}`, JSON.stringify(reading));
}

async function rules(): Promise<string[]> {
  const lists = [await node.printed("alarm", "list"), await node.printed("automation", "list")];
  return lists.join().match(/^sample-\w+/gm) ?? [];
}

test("only an owner installs, and only a shipped thing", async () => {
  await assert.rejects(node.call(INSTALL, { name: "./mine" }), /is not shipped.*receipts/);
  const { token } = await node.run<{ token: string }>("token", "new", "op", "--role", "operator");
  await assert.rejects(node.call(INSTALL, { name: "photos" }, token), /denied/);
});

test("a failed installation says why, and can be tried again", async (t) => {
  const page = await house.open(t, "#/extensions", "phone");
  await press(page, "Install vault");
  await page.getByText(/The installation failed.*vault\.wasm/).waitFor();
  assert.ok(await page.getByRole("button", { name: "Install vault" }).isEnabled());
  await checkPage(page);
});

test("a mailbox is connected, corrected and removed, and a taken name is refused", async (t) => {
  const page = await house.open(t, "#/accounts", "phone");
  await press(page, "Add a credential…");
  await page.getByLabel("Name").fill("Mail");
  await page.getByLabel("Kind").selectOption("API key");
  await page.getByLabel("Only for this address").fill(node.address);
  await page.locator("input[type=password]").fill("sesame");
  await checkPage(page);
  await press(page, "Store");
  await shows(page, "Credentials", "An API key, only for");
  await press(page, "Connect a mailbox…");
  await page.getByText("Another account has this name.").waitFor();
  await page.getByLabel("Name").fill("home");
  await page.getByLabel("IMAP server").fill(await imapServer(t));
  await page.getByLabel("User").fill("anna");
  await page.getByLabel("Password").fill("sesami");
  await page.getByLabel("Folder to copy").fill("Receipts");
  const connect = page.getByRole("button", { name: "Connect", exact: true });
  await connect.click();
  await page.getByText("the server refuses the login").waitFor();
  await page.getByText("No mailbox is connected").waitFor();
  await checkPage(page);
  await page.getByLabel("Password").fill("sesame");
  await connect.click();
  await shows(page, "Mailboxes", "to /receipts/mail/home");
  await shows(page, "Mailboxes", "1 email in total");
  await shows(page, "Credentials", "A password for anna");
  const hasGrant = async () =>
    JSON.stringify(await node.call("query:grant.list.v1", {})).includes("/mail/home");
  assert.ok(await hasGrant(), "the nodes may not store the mail");

  const mailboxes = page.getByRole("region", { name: "Mailboxes" });
  await mailboxes.getByRole("button", { name: "Change…" }).click();
  await page.getByLabel("Folder to copy").fill("Bils");
  await press(page, "Save");
  await page.getByText('cannot open the folder "Bils"').waitFor();
  await page.getByLabel("Folder to copy").fill("Bills");
  await checkPage(page);
  await press(page, "Save");
  await shows(page, "Mailboxes", "From Bills at imap://");
  await mailboxes.getByRole("button", { name: "Change…" }).click();
  await page.getByLabel("IMAP server").fill(await imapServer(t));
  await page.getByLabel("Password").fill("sesame");
  await press(page, "Save");
  await page.getByRole("form", { name: "Change home" }).waitFor({ state: "detached" });
  await mailboxes.getByRole("button", { name: "Remove…" }).click();
  await press(page, "Remove it");
  await page.getByText("No mailbox is connected").waitFor();
  await page.getByText("A password for anna").waitFor({ state: "detached" });
  assert.ok(!(await hasGrant()), "the nodes may still write there");

  await press(page, "Change…");
  await page.getByLabel("API key").fill("open up");
  await press(page, "Save");
  await page.getByRole("form", { name: "Change mail" }).waitFor({ state: "detached" });
  await press(page, "Remove…");
  await press(page, "Remove it");
  await page.getByText("No credentials are stored").waitFor();
});

test("samples get thumbnails by buttons, go by one button, and do not come again", async (t) => {
  await node.kill();
  await node.up(...SAMPLES);
  // The small bundle has no plugins.
  await measure("kitchen/dht22/humidity");
  await until("the marks", async () => (await keys("/page/samples/")).length === 3);
  assert.deepEqual(await rules(), ["sample-damp", "sample-fan"]);
  const page = await house.open(t, "#/extensions", "phone");
  page.setDefaultTimeout(120_000);
  await press(page, "Install photos");
  await shows(page, "Waiting version", "/photos");
  await checkPage(page);
  await press(page, "Grant and accept");
  const pictures = await house.pathsIn("/photos/samples/");
  assert.equal(pictures.length, 4);
  for (const entry of pictures) {
    await until(`the thumbnail of ${entry}`, async () =>
      JSON.stringify(await node.call("query:vdfs.list_sidecars.v1", { entry })).includes(
        "thumbnail.jpg",
      ),
    );
  }

  const own = ["/receipts/samples/mine.txt", "/receipts/samples/sample-bakery.pdf"];
  for (const path of own) await house.put(path, "my own");
  await goTo(page, "#/");
  await press(page, "Remove the samples");
  await page.getByLabel("Samples").waitFor({ state: "detached" });
  assert.deepEqual(await keys("/receipts/samples/"), own);
  await until("the end of the rules", async () => (await rules()).length === 0);
  assert.deepEqual([...(await keys("/photos/")), ...(await keys("/processed_photos/"))], []);
  await page.context().close();

  // The receipts have their turn after the pictures, so their new mark shows that the pictures had theirs.
  await node.call("action:kv.delete.v1", { key: "/page/samples/receipts" });
  await node.kill();
  await node.up(...SAMPLES);
  await until("the mark", async () => (await keys("/page/samples/")).length === 3);
  assert.deepEqual([await keys("/photos/"), await keys("/receipts/samples/")], [[], own]);
});

test("no page asked anybody but its node, or broke its policy", () => {
  assert.deepEqual(
    complaints.filter((complaint) => !complaint.includes("status of 404")),
    [],
  );
});
