import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { actors } from "./browser/actors.ts";
import { care } from "./browser/care.ts";
import { connection } from "./browser/connection.ts";
import { everyPage } from "./browser/every-page.ts";
import { house } from "./browser/house.ts";
import { log } from "./browser/log.ts";
import { phone } from "./browser/phone.ts";
import { programs } from "./browser/programs.ts";
import { signIn } from "./browser/sign-in.ts";
import { complaints } from "./support/browser.ts";
import { World } from "./support/world.ts";

const world = new World();

before(() => world.begin());
after(() => world.end());

for (const suite of [everyPage, signIn, programs, actors, log, house, care, phone, connection]) {
  suite(world);
}

test("no page asked anybody but its node, or broke its policy", () => {
  assert.deepEqual(complaints, []);
});
