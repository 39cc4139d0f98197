// Backups, notices and the way back to a file on a phone, against a real node and a real webhook.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { launch, visitor } from "./support/browser.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { Machine } from "./support/node.ts";
import { openIn } from "./support/world.ts";

const node = new Machine();
const got: string[] = [];
let answering: Promise<void> = Promise.resolve();
const webhook = createServer(async (request, response) => {
  got.push(await text(request));
  await answering;
  response.end();
});
let browser: Browser;

before(async () => {
  [browser] = await Promise.all([
    launch(),
    node.up(),
    once(webhook.listen(0, "127.0.0.1"), "listening"),
  ]);
});
after(async () => {
  await browser.close();
  await node.remove();
  webhook.close();
});

const open = async () => openIn(await visitor(browser, "phone"), node, "#/care");
const press = (page: Page, name: string) => page.getByRole("button", { name }).click();

async function check(page: Page): Promise<void> {
  await checkWidth(page, "#/care");
  await checkAccess(page, "#/care");
}

test("a backup is set up, taken and ended without a restart", async () => {
  const folder = join(node.data, "../Ada's backups");
  const page = await open();
  await press(page, "Make the recovery key");
  const words = page.getByRole("list", { name: "Recovery words" }).getByRole("listitem");
  await words.nth(23).waitFor();
  const paper = join(node.data, "../words.txt");
  writeFileSync(paper, (await words.allTextContents()).join(" "));
  await check(page);
  await press(page, "I have written them down");
  await words.first().waitFor({ state: "detached" });
  await node.run("key", "recovery", "--check", "--words", paper);

  await press(page, "Set up backups");
  await page.getByLabel("Folder on this machine").fill("relative");
  await page.getByLabel("Time of day").fill("04:30");
  await press(page, "Start the schedule");
  await page.getByText("is not an absolute path").waitFor();
  await check(page);
  await page.getByLabel("Folder on this machine").fill(folder);
  await press(page, "Start the schedule");
  await page.getByText(`It is stored at ${folder}`).waitFor();
  await page.getByText("every 24h, at 04:30. The next backup is due").waitFor();

  await press(page, "Back up now");
  await page.getByText("The backup is complete.").waitFor();
  await page.getByText("Restore from the last backup").click();
  const { backups } = await node.run<{ backups: { id: string }[] }>("backup", "--list");
  const restore = `althing restore '${folder.replace("'", "'\\''")}' --id ${backups.at(-1)?.id}`;
  await page.getByText(restore, { exact: true }).waitFor();
  await check(page);

  await press(page, "Change…");
  await page.getByLabel("Folder on this machine").fill("nope");
  await page.getByLabel("Time of day").fill("13:00");
  await press(page, "Save");
  await page.getByText("is not an absolute path").waitFor();
  assert.match(JSON.stringify(await node.call("query:backup.status.v1", {})), /"at":"04:30"/);
  await press(page, "Stop the schedule");
  await press(page, "Stop it");
  await page.getByText("No schedule is set.").waitFor();
});

test("another token is told who can set up backups", async () => {
  const { token } = await node.run<{ token: string }>("token", "new", "ada", "--grant", "*/*");
  const other = { page: async () => `${node.address}/#token=${token}` };
  const page = await openIn(await visitor(browser, "phone"), other, "#/care");
  await page.getByText("An owner of the house chooses where backups go").waitFor();
  assert.equal(await page.getByRole("button", { name: "Set up backups" }).count(), 0);
});

test("notices go to a service, and no credential is replaced", async () => {
  const address = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}/`;
  await node.call("action:credentials.store.v1", { name: "slack", secret: `${address}older` });
  const page = await open();
  await press(page, "Add a recipient");
  await page.getByLabel("Service").first().selectOption("Slack");
  await page.getByLabel("Address from the service").fill(address);
  await check(page);
  await press(page, "Send notifications there");
  await page.getByText("a notification goes to slack-2.").waitFor();
  let answer = () => {};
  answering = new Promise((resolve) => {
    answer = resolve;
  });
  await press(page, "Send a test");
  await page.getByText("Sending the test…").waitFor();
  answer();
  await page.getByText(/slack-2: sent/).waitFor();
  assert.match(got.join(), /"plain_text"/);
});

test("a webhook under Accounts has a service, and a name in any script", async () => {
  const address = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}/`;
  const page = await openIn(await visitor(browser, "phone"), node, "#/accounts");
  await press(page, "Add a credential");
  await page.getByLabel("Name").fill("Чат");
  await page.getByLabel("Kind").selectOption("Webhook address");
  await page.getByLabel("Service").selectOption("Discord");
  await page.locator("input[type=password]").fill(address);
  await check(page);
  await press(page, "Store");
  await page.getByText("The credential is stored.").waitFor();
  await node.call("action:alarm.set.v1", { name: "chat", needs: true, webhooks: ["webhook"] });
  await node.call("action:alarm.try.v1", { name: "chat" });
  assert.match(got.at(-1) ?? "", /"content"/);
});

test("a deleted file comes back from Care", async () => {
  await node.fetch("/v1/capsules/notes/list.txt", { method: "PUT", body: "milk" });
  await node.run("file", "rm", "/notes/list.txt");
  const page = await open();
  await page.getByRole("link", { name: "Restore a file" }).click();
  await page.getByRole("button", { name: "Restore", exact: true }).click();
  await page.getByText("The trash is empty").waitFor();
  assert.equal(await (await node.fetch("/v1/capsules/notes/list.txt")).text(), "milk");
});
