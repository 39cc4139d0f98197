import assert from "node:assert/strict";
import { test } from "node:test";
import { Realm } from "althing/testing";
import List from "../app.ts";

test("an item shows who has added it", () => {
  const realm = new Realm(List);
  realm.signIn("ada", { name: "Ada" });
  realm.call("add", { text: "sweep" });
  assert.deepEqual(realm.query("open"), [{ id: 1, text: "sweep", by: "Ada" }]);
});
