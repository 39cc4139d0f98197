import assert from "node:assert/strict";
import { test } from "node:test";
import { goTo } from "../../support/capsules.ts";
import type { Family } from "../../support/family.ts";

/** A page, words that show that it is complete, a form on it, and those who may send that form. */
const FORMS = [
  { hash: "#/care", ready: "No schedule is set.", form: "Set up backups…", of: ["owner"] },
  { hash: "#/devices", ready: "No broker is connected.", form: "Connect", of: ["owner"] },
  { hash: "#/trash/forms/", ready: "Restore all", form: "Empty the trash…", of: ["owner"] },
  { hash: "#/files/forms/", ready: "Options", form: "Share…", of: ["owner", "ann"] },
  {
    hash: "#/automations",
    ready: "No automations yet",
    form: "Create an automation",
    of: ["owner", "ann"],
  },
  { hash: "#/alarms", ready: "No alarms yet", form: "Set an alarm", of: ["owner", "ann"] },
  {
    hash: "#/accounts",
    ready: "No credentials are stored",
    form: "Add a credential…",
    of: ["owner"],
  },
];

export function forms(family: Family): void {
  test("each person sees only the forms that they may send", async (t) => {
    for (const text of ["first", "second"]) await family.put("/forms/note", text);
    const pages = {
      owner: await family.open(t, "#/", "phone"),
      ann: await family.phoneOf("ann", t, "#/"),
      ben: await family.phoneOf("ben", t, "#/"),
    };
    for (const [person, page] of Object.entries(pages)) {
      for (const { hash, ready, form, of } of FORMS) {
        await goTo(page, hash);
        await page.getByText(ready).waitFor();
        const isShown = await page.getByText(form, { exact: true }).isVisible();
        assert.equal(isShown, of.includes(person), `${form} for ${person}`);
      }
    }
  });
}
