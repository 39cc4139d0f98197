import assert from "node:assert/strict";
import { test } from "node:test";
import { MockHost } from "althing/extension/testing";
import Shopping from "../app.js";

test("only low salt leads to a reminder", () => {
  const host = new MockHost();
  const shopping = host.start(Shopping);
  for (const percent of [80, null, 15]) {
    host.measure("cellar/softener/salt", percent);
    host.fire("reminder");
  }
  host.settle(shopping);
  const texts = host.notices.map(({ text }) => text);
  assert.deepEqual(texts, ["Please buy salt (1 bag)"]);
});
