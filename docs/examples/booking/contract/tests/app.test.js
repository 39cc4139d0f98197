import assert from "node:assert/strict";
import { test } from "node:test";
import { Realm } from "althing/testing";
import Rules from "../app.js";

const DAY_MS = 86_400_000;

/** A realm in which Ada has booked the laser for an hour, tomorrow. */
function booked() {
  const realm = new Realm(Rules);
  const start = Math.floor(realm.context.timestampUs / 60e6) + 24 * 60;
  const slot = { machine: "laser", start, end: start + 60 };
  realm.signIn("ada");
  realm.call("book", slot);
  return { realm, slot };
}

test("a declined card frees the slot", () => {
  const { realm, slot } = booked();
  const refusal = { code: "taken", data: { until: slot.end } };
  assert.throws(() => realm.call("book", slot), { refusal });
  assert.deepEqual(realm.jobs["charge/1"].arguments, { member: "ada", euros: 15 });
  realm.endJob("charge/1", { value: { paid: false } });
  assert.equal(realm.call("book", slot), 2);
});

test("a paid booking has one reminder", () => {
  const { realm } = booked();
  realm.endJob("charge/1", { value: { paid: true } });
  assert.equal(realm.events.length, 0);
  realm.advance(2 * DAY_MS);
  assert.equal(realm.events.length, 1);
});

test("an admin cancels a booking with its reminder", () => {
  const { realm } = booked();
  realm.endJob("charge/1", { value: { paid: true } });
  realm.signIn("bob");
  assert.throws(() => realm.call("cancel", { id: 1 }), /somebody else's/);
  realm.signIn("eve", { roles: ["admin"] });
  realm.call("cancel", { id: 1 });
  realm.advance(2 * DAY_MS);
  assert.deepEqual([realm.rows("bookings"), realm.events], [[], []]);
});
