import assert from "node:assert/strict";
import { test } from "node:test";
import { MockHost } from "althing/extension/testing";
import Desk from "../app.js";

test("a declined card is a result, and the bank's failure is none", () => {
  const host = new MockHost({ settings: { bank: "https://bank.example/charges" } });
  const desk = host.start(Desk);
  const statuses = [500, 402];
  host.answer("action:http.request.v1", () => ({ status: statuses.shift() }));
  assert.throws(() => host.runJob(desk, "charge"), /has answered 500/);
  assert.deepEqual(host.runJob(desk, "charge"), { paid: false });
});
