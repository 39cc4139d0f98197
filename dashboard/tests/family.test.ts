// A household's daily work with photos and videos, on a phone, against a real node.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { connecting } from "./browser/family/connecting.ts";
import { dates } from "./browser/family/dates.ts";
import { forms } from "./browser/family/forms.ts";
import { sharing } from "./browser/family/sharing.ts";
import { tidying } from "./browser/family/tidying.ts";
import { viewing } from "./browser/family/viewing.ts";
import { complaints } from "./support/browser.ts";
import { Family } from "./support/family.ts";

const family = new Family();

before(() => family.begin());
after(() => family.end());

for (const suite of [sharing, viewing, dates, tidying, forms, connecting]) suite(family);

test("no page asked anybody but its node, or broke its policy", () => {
  // An upload asks whether its path is free, and 404 says yes.
  assert.deepEqual(
    complaints.filter((complaint) => !complaint.includes("status of 404")),
    [],
  );
});
