import assert from "node:assert/strict";
import { test } from "node:test";
import { Realm } from "althing/testing";
import Cutter from "../app.js";

test("the copy lacks two bytes", () => {
  const realm = new Realm(Cutter);
  realm.capsules.put("/a", "hello");
  realm.capsules.grant("test", "/");
  assert.deepEqual(realm.callWith(["/a"], "cut", { path: "/a" }), [5, 3, 1]);
});
