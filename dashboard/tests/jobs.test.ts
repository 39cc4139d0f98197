// One story: each test goes on with the jobs of the tests before it.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { complaints } from "./support/browser.ts";
import { goTo, ODD, ODD_SHOWN, press } from "./support/capsules.ts";
import { navigate } from "./support/navigation.ts";
import { checkPage, shows } from "./support/office.ts";
import { Workshop } from "./support/workshop.ts";

const GROUP = "<img src=x> a/b?c#%2F";
const shop = new Workshop();

before(() => shop.begin());
after(() => shop.end());

test("a phone is led from an empty queue to the result of a job", async (t) => {
  const page = await shop.open(t, "#/", "phone");
  await navigate(page, "Jobs");
  await page.getByText("No jobs", { exact: true }).waitFor();
  await shows(page, "Workers", "There is no worker yet.");
  await shop.startWorker();
  await shows(page, "Workers", "desktop is idle");

  const files = { inputs: ["/in/note.txt"], places: ["/out"] };
  await shop.submit({ ...files, arguments: { copy: true, value: ODD, log: ODD }, group: GROUP });
  await shop.submit({ requires: ["gpu=yes"], group: GROUP });
  await shop.node.call("action:jobs.schedule.v1", {
    name: "leap",
    cron: "0 0 29 2 *",
    type: "probe",
  });
  await shows(page, "Stuck jobs", /1 job of type probe cannot start: .*gpu=yes/);
  await shows(page, "Schedules", /leap.*next: 2\d Feb/);
  await checkPage(page);
  await page.getByRole("link", { name: GROUP }).click();
  await shows(page, "Progress", /1 of 2 done\s*1 left/);
  await page.getByRole("link", { name: /^done/ }).click();
  await shows(page, "Answer", ODD_SHOWN);
  await shows(page, "Log", ODD_SHOWN);
  await checkPage(page);
  await page.getByRole("link", { name: "/out/note.txt" }).click();
  await page.getByText("a note", { exact: true }).waitFor();
});

test("the keyboard cancels and retries a job that runs", async (t) => {
  const id = await shop.submit({ arguments: { steps: 900, sleep_ms: 500 } });
  const page = await shop.open(t, "#/jobs");
  await shows(page, "Workers", /is busy: 1 of 2 slots.* of 900/);
  await page.getByRole("link", { name: `probe, job ${id}` }).press("Enter");
  await page.getByRole("button", { name: "Cancel", exact: true }).press("Enter");
  await shows(page, "State", "Cancelled.");
  await page.locator('[aria-disabled="false"]:focus').press("Enter");
  await shows(page, "State", "Running on desktop.");
});

test("a filter finds dead jobs, outlasts Back, and retries them", async (t) => {
  await shop.submit({ arguments: { end: "refuse" } });
  const page = await shop.open(t, "#/jobs");
  await press(page, "Dead 1");
  await page.getByRole("link", { name: /^dead/ }).press("Enter");
  await shows(page, "State", "Last error:");
  await page.goBack();
  await shop.node.call("action:jobs.configure.v1", { pause: ["*"] });
  await press(page, "Retry this job");
  await page.getByRole("button", { name: "Dead 0" }).waitFor();
  await shows(page, "Stuck jobs", "althing job resume");
});

test("rows keep their places under the focus, and older rows are a page away", async (t) => {
  const page = await shop.open(t, "#/jobs");
  const rows = page.getByRole("list", { name: "Jobs" }).getByRole("link");
  await rows.first().focus();
  await shop.node.call("action:jobs.dispatch_many.v1", { jobs: Array(20).fill({ type: "other" }) });
  await shows(page, "Queue", "As of");
  assert.equal(await rows.count(), 4);
  await page.getByLabel("Type").selectOption("other");
  await rows.nth(14).waitFor();
  await press(page, "Older");
  await rows.filter({ hasText: "job 5 " }).waitFor();
  assert.equal(await rows.count(), 5);
});

test("a token learns which grant it lacks", async (t) => {
  const page = await shop.open(t, "#/jobs", "phone", await shop.guest("guest", "--role", "locker"));
  await page.getByText("You may not see the jobs.").waitFor();
  await shop.node.run("grant", "guest", "sys/jobs.read");
  await goTo(page, "#/jobs/2");
  await page.getByRole("region", { name: "State" }).waitFor();
  assert.equal(await page.getByRole("button", { name: "Cancel" }).count(), 0);
});

test("no page asked anybody but its node, or broke its policy", () => {
  assert.deepEqual(
    complaints.filter((complaint) => !complaint.includes("status of 404")),
    [],
  );
});
