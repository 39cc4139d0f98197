import assert from "node:assert/strict";
import { test } from "node:test";
import { Realm } from "althing/testing";
import Probes from "../app.js";

test("the library is there", () => {
  assert.equal(new Realm(Probes).query("ask", { probe: "library" }), "green_tea");
});
