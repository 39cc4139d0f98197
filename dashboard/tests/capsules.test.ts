import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { folders } from "./browser/capsules/folders.ts";
import { keeping } from "./browser/capsules/keeping.ts";
import { previews } from "./browser/capsules/previews.ts";
import { store } from "./browser/capsules/store.ts";
import { trash } from "./browser/capsules/trash.ts";
import { uploads } from "./browser/capsules/uploads.ts";
import { complaints } from "./support/browser.ts";
import { Shelf } from "./support/capsules.ts";

const shelf = new Shelf();

before(() => shelf.begin());
after(() => shelf.end());

for (const suite of [folders, previews, store, uploads, keeping, trash]) suite(shelf);

test("no page asked anybody but its node, or broke its policy", () => {
  // An upload asks whether its path is free, and 404 says yes.
  assert.deepEqual(
    complaints.filter((complaint) => !complaint.includes("status of 404")),
    [],
  );
});
