import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { complaints, launch, textOf, visitor } from "./support/browser.ts";
import { goTo } from "./support/capsules.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { Machine } from "./support/node.ts";
import { openIn } from "./support/world.ts";

const home = new Machine();
const named = new Machine(["--set", "node.labels={https='pi.lan:3000'}"]);
const second = new Machine();
let browser: Browser;

before(async () => {
  [browser] = await Promise.all([launch(), home.up(), named.up()]);
});
after(async () => {
  await browser.close();
  await Promise.all([home, named, second].map((machine) => machine.remove()));
});

async function open(machine: Machine, hash: string): Promise<Page> {
  return openIn(await visitor(browser, "phone"), machine, hash);
}

function press(page: Page, name: string): Promise<void> {
  return page.getByRole("button", { name }).click();
}

async function check(page: Page): Promise<void> {
  await checkWidth(page, page.url());
  await checkAccess(page, page.url());
}

async function takeBack(page: Page, words: string): Promise<void> {
  const item = page.getByRole("main").getByRole("listitem").filter({ hasText: words });
  await item.getByRole("button", { name: "Revoke…" }).click();
  await press(page, "Revoke it");
  await item.waitFor({ state: "detached" });
}

function put(path: string): Promise<Response> {
  const address = `/v1/capsules/${encodeURIComponent(path.slice(1))}`;
  return home.fetch(address, { method: "PUT", body: "some words" });
}

test("a person gets a code for the address that a phone reaches", async () => {
  const page = await open(named, "#/");
  const steps = page.getByRole("region", { name: "First steps" });
  await steps.getByText("Set up a backup").waitFor();
  await steps.getByRole("link", { name: "Invite your family" }).click();
  await press(page, "Add a person");
  await page.getByLabel("Name").fill("Tante Jürgen");
  await page.getByLabel("Expires").selectOption("After a week");
  await check(page);
  await press(page, "Create the link");
  await page.getByRole("img", { name: "QR code" }).waitFor();
  // The link is shown only once, so it must survive this.
  await press(page, "Add a person");
  const [origin, token] = (await page.locator(".secret code").innerText()).split("/#token=");
  assert.equal(origin, "https://pi.lan:3000");
  await page.getByText(/Can view and change the files · until/).waitFor();
  await check(page);
  const write = () => named.call("action:kv.put.v1", { key: "/note", value: "1" }, token);
  await write();
  await press(page, "Done");
  assert.doesNotMatch(await textOf(page), /althing_/);
  await takeBack(page, "Tante Jürgen");
  await assert.rejects(write);
  await page.context().close();
});

/** Adds a person who looks after the house, and returns their token. */
async function addOperator(page: Page, name: string): Promise<string> {
  await press(page, "Add a person");
  await page.getByLabel("Name").fill(name);
  await page.getByLabel("Role").selectOption("Looks after the house");
  await press(page, "Create the link");
  const [, token = ""] = (await page.locator(".secret code").innerText()).split("/#token=");
  await press(page, "Done");
  await page.getByRole("listitem").getByText(name).waitFor();
  return token;
}

test("people have names in any script, and can be renamed", async () => {
  const page = await open(named, "#/people");
  const tokens = [await addOperator(page, "Бабушка"), await addOperator(page, "爷爷")];
  for (const token of tokens) await named.call("query:house.show.v1", {}, token);
  const item = page.getByRole("listitem").filter({ hasText: "爷爷" });
  await item.getByRole("button", { name: "Rename…" }).click();
  await page.getByLabel("New name").fill("бабушка");
  await press(page, "Save the name");
  await page.getByText("somebody else has it").waitFor();
  await page.getByLabel("New name").fill("<b>Opa</b>");
  await check(page);
  await press(page, "Save the name");
  await takeBack(page, "<b>Opa</b>");
  await takeBack(page, "Бабушка");
  await page.context().close();
});

test("revoking names a person's automations, and they can be taken over", async () => {
  const page = await open(named, "#/people");
  const token = await addOperator(page, "Zoë");
  for (const [name, at] of Object.entries({ early: "06:00", late: "22:00" })) {
    const on = { operation: "action:kv.put.v1", input: { key: `/${name}`, value: "on" } };
    await named.call("action:automation.set.v1", { name, when: { kind: "time", at }, on }, token);
  }
  await page.getByRole("listitem").filter({ hasText: "Zoë" }).getByText("Revoke…").click();
  await page.getByText("At 06:00, run").waitFor();
  await press(page, "Take over early");
  await page.getByText("It now acts as you.").waitFor();

  // A takeover that fails leaves the way to the revocation open.
  await page.route("**/v1/call", (route) =>
    route.request().postData()?.includes("automation.set") ? route.abort() : route.fallback(),
  );
  await press(page, "Take over late");
  await page.getByText("This may or may not have gone through.").waitFor();
  await page.unroute("**/v1/call");
  await check(page);
  await press(page, "Revoke it");
  await page.getByText("Zoë", { exact: true }).waitFor({ state: "detached" });
  await assert.rejects(named.call("query:house.show.v1", {}, token));

  await goTo(page, "#/automations");
  await page.getByRole("button", { name: "Take over late" }).waitFor();
  assert.equal(await page.getByText("It can no longer switch").count(), 1);
  await check(page);
  await page.getByRole("link", { name: "late" }).click();
  await page.locator(".facts").getByText("Zoë").waitFor();
  await check(page);
  await press(page, "Take over late");
  await page.getByText("It can no longer switch").waitFor({ state: "detached" });
  await page.context().close();
});

test("the first visitor becomes an owner, who can take over what a revoked person leaves", async (t) => {
  const machine = new Machine();
  t.after(() => machine.remove());
  await machine.up();
  const page = await open(machine, "#/");
  await page.locator(".menu-item", { hasText: "This machine" }).waitFor({ state: "attached" });
  await page.getByLabel("What are you called?").fill("Olga");
  await check(page);
  await press(page, "Make me the owner");
  await page.getByLabel("What are you called?").waitFor({ state: "detached" });
  await page.getByRole("link", { name: "Invite your family" }).click();
  await page.getByText("You · Has full access").waitFor();
  await page.locator(".menu-item", { hasText: "Olga" }).waitFor({ state: "attached" });
  assert.equal(await page.getByRole("button", { name: "Revoke…" }).count(), 0);

  const token = await addOperator(page, "Ann");
  const headers = { authorization: `Bearer ${token}` };
  const diary = `${machine.address}/v1/capsules/home/ann/diary.txt`;
  assert.ok((await fetch(diary, { method: "PUT", body: "dear diary", headers })).ok);
  await press(page, "Revoke…");
  await page.getByText("the private folder /home/ann").waitFor();
  await page.getByLabel("Make all this mine").check();
  await check(page);
  await press(page, "Revoke it");
  await page.getByText("Ann", { exact: true }).waitFor({ state: "detached" });
  await goTo(page, "#/files/home/ann/");
  await page.getByText("diary.txt").waitFor();

  // A folder that nobody took over can be given away later.
  const ben = (await machine.call("action:person.add.v1", { name: "Ben" })) as { token: string };
  const asBen = { authorization: `Bearer ${ben.token}` };
  const notes = `${machine.address}/v1/capsules/home/ben/notes.txt`;
  assert.ok((await fetch(notes, { method: "PUT", body: "milk", headers: asBen })).ok);
  await machine.call("action:person.remove.v1", { person: "ben", take_over: false });
  await goTo(page, "#/people");
  await page.getByText("Private folders that nobody can open").click();
  await page.getByLabel("Give /home/ben to").selectOption({ index: 1 });
  await check(page);
  await press(page, "Give the folder");
  await page.getByText("Private folders that nobody can open").waitFor({ state: "detached" });
  await goTo(page, "#/files/home/ben/");
  await page.getByText("notes.txt").waitFor();

  // This owner is no machine, and can still do what needs the reserved path.
  await goTo(page, "#/accounts");
  await press(page, "Add a credential…");
  await page.getByLabel("Name").fill("doorbell");
  await page.getByLabel("Kind").selectOption("Webhook address");
  await page.getByLabel("Service").selectOption("ntfy");
  await page.locator("input[type=password]").fill("https://ntfy.example.com/door");
  await press(page, "Store");
  await page.getByText("A webhook address").waitFor();
  await page.context().close();
});

test("a guest sees one folder, beside the owner's tab, until the link is taken back", async () => {
  const folder = `/photos/<img src=x>"'/*`;
  const paths = [`${folder}/beach.txt`, `${folder}/regret.txt`, `${folder}2/other.txt`];
  for (const path of paths) await put(path);
  const hash = `#/files${folder.split("/").map(encodeURIComponent).join("/")}/`;
  const owner = await open(home, hash);
  await press(owner, "Share");
  await owner.getByText("Phones cannot reach this node.").waitFor();
  await check(owner);
  await press(owner, "Create the link");
  const link = await owner.locator(".secret code").innerText();
  await home.call("action:capsule.remove.v1", { path: paths[1] });

  const guest = await owner.context().newPage();
  await guest.goto(link);
  await guest.getByRole("heading", { name: "*", exact: true }).waitFor();
  await guest.getByText("beach.txt").waitFor();
  assert.doesNotMatch(await textOf(guest), /regret|other\.txt|Trash|Share|Home|may not/);
  await guest.getByText("beach.txt").click();
  await guest.getByText("some words").waitFor();
  assert.doesNotMatch(await textOf(guest), /Remove|Rename|Where it is stored|may not/);
  const [, token] = link.split("#token=");
  const trash = await home.call("query:trash.list.v1", { path: folder }, token);
  assert.doesNotMatch(JSON.stringify(trash), /regret/);
  await assert.rejects(home.call("query:capsule.stat.v1", { path: paths[2] }, token), /denied/);

  await owner.bringToFront();
  await owner.reload();
  await press(owner, "Share");
  await takeBack(owner, `Can view ${folder}/`);
  await guest.bringToFront();
  // The open page may have met the refusal already, and forgotten its token.
  await guest.goto("about:blank");
  await guest.goto(link);
  await guest.getByText("It may have expired or been revoked").waitFor();
  await owner.reload();
  await owner.getByRole("button", { name: "Share" }).waitFor();
  await owner.context().close();
});

test("a laptop is invited without a vote, and may sleep", async () => {
  const page = await open(home, "#/machines");
  await page.getByRole("button", { name: "Add a laptop" }).dblclick({ delay: 60 });
  await page.getByText("such as a laptop").waitFor();
  await page.getByText(/althing join \S+ --set node\.often_off=true/).waitFor();
  const { invites } = await home.run<{ invites: { role: string }[] }>("members");
  assert.deepEqual(
    invites.map(({ role }) => role),
    ["learner"],
  );
  await check(page);
  await takeBack(page, "Invitation");
  await page.context().close();
});

test("a machine joins with the command, and an invitation can be taken back", async () => {
  const page = await open(home, "#/machines");
  await press(page, "Add a machine");
  await page.getByText("althing join ").waitFor();
  await check(page);
  await takeBack(page, "Invitation");
  await press(page, "Add a machine");
  const command = await page.getByText("althing join ").innerText();
  await second.joinWith(command.replace("althing join ", ""));
  const { grants } = await second.run<{ grants: { method: string; expires_us?: number }[] }>(
    "grants",
  );
  const lent = grants.filter(({ method, expires_us }) => method === "*" && expires_us);
  assert.deepEqual(lent, [], "the machine is an owner, and no invitation keeps a grant");
  await page.getByText("Invitation for one machine").waitFor({ state: "detached" });
  await page.context().close();
});

test("the log names a key that is new since the page last asked for names", async () => {
  const page = await open(home, "#/log");
  const write = async (name: string) => {
    const issued = await home.call("action:token.issue.v1", { name, role: "writer" });
    const input = { key: `/notes/${name}`, value: "1" };
    await home.call("action:kv.put.v1", input, (issued as { token: string }).token);
    const row = page.getByRole("listitem").filter({ hasText: `put /notes/${name}` });
    await row.locator("b", { hasText: name }).waitFor();
  };
  await write("scanner");
  await write("doorbell");
  await page.context().close();
});

test("no page asked anybody but its node, or broke its policy", () => {
  assert.deepEqual(complaints, []);
});
