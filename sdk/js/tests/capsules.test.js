import assert from "node:assert/strict";
import { test } from "node:test";
import { contract, ensure, fromUtf8, method, programs, text, utf8 } from "althing";
import * as capsules from "althing/capsules";
import { Realm } from "althing/testing";

const LONG = "0123456789".repeat(1000);

const on = (run) => method({ capsule: text }, ({ capsule }) => run(capsule));
const methods = {
  hold: on(capsules.hold),
  release: on(capsules.release),
  text: on((capsule) => fromUtf8(capsules.open(capsule).read())),
  fail: on((capsule) => ensure(!capsules.hold(capsule), "no")),
  twice: on((capsule) => {
    const writer = capsules.create();
    for (const piece of capsules.open(capsule)) writer.write(piece);
    writer.write(LONG);
    return writer.finish().id;
  }),
  ask: method({ name: text }, ({ name }) => {
    try {
      programs.call("other", name, { capsule: "/docs2" });
    } catch {
      // The caller goes on.
    }
  }),
  wander: on((capsule) => {
    const reader = capsules.open(capsule);
    assert.throws(() => reader.seek(-1), { kind: "invalid" });
    const lengths = [0, 9997n, 2 ** 40].map((at) => {
      reader.seek(at);
      return reader.read(5000).length;
    });
    reader.close();
    assert.throws(() => reader.read(), { kind: "invalid" });
    return lengths;
  }),
  crowd: method({}, () => {
    const writers = Array.from({ length: capsules.HANDLES_MAX }, capsules.create);
    assert.throws(capsules.create, { kind: "exhausted" });
    writers[0].close();
    capsules.create().write("never finished");
  }),
};
const Files = contract({ calls: methods, queries: methods });

function setUp() {
  const realm = new Realm(Files);
  realm.capsules.grant("test", "/docs");
  realm.capsules.put("/docs/long", LONG);
  realm.capsules.put("/docs2", "hidden");
  return { realm, store: realm.capsules, id: realm.capsules.put("/docs/a", "text") };
}

const refused = (kind, run) => assert.throws(run, (error) => error.cause.kind === kind);
const a = { capsule: "/docs/a" };
const long = { capsule: "/docs/long" };

test("a hold outlasts the path, and counts", () => {
  const { realm, store, id } = setUp();
  assert.deepEqual(realm.call("hold", a), { id, size: 4, holds: 1 });
  refused("invalid", () => realm.call("release", a));
  assert.ok(store.delete("/docs/a"));
  assert.equal(realm.call("hold", { capsule: id }).holds, 2);
  for (let left = 2; left > 0; left -= 1) {
    assert.equal(realm.query("text", { capsule: id }), "text");
    realm.call("release", { capsule: id });
  }
  refused("not-found", () => realm.call("release", { capsule: id }));
  refused("not-found", () => realm.query("text", { capsule: id }));
});

test("reading needs grants", () => {
  const { realm, store } = setUp();
  refused("denied", () => realm.query("text", { capsule: "/docs2" }));
  refused("not-found", () => realm.query("text", { capsule: "/docs/none" }));
  store.transformOnRead("/docs/");
  refused("denied", () => realm.query("text", a));
  store.grantRaw("test", "/docs/");
  assert.equal(realm.query("text", a), "text");
});

test("only an instruction with capsules reads and writes", () => {
  const { realm, store } = setUp();
  refused("denied", () => realm.call("text", a));
  refused("denied", () => realm.call("crowd"));
  refused("denied", () => realm.callWith(["/docs/long"], "text", a));
  for (const name of ["hold", "release", "twice"]) refused("denied", () => realm.query(name, a));
  const id = realm.callWith(["/docs/long"], "twice", long);
  assert.deepEqual(store.content(id), utf8(LONG + LONG));
  assert.deepEqual(store.held("test"), { [id]: 1 });
});

test("a failed call holds nothing", () => {
  const { realm, store } = setUp();
  realm.install("other", Files);
  store.grant("other", "/");
  assert.throws(() => realm.call("fail", a), { message: "no" });
  realm.call("ask", { name: "fail" });
  assert.deepEqual([store.held("test"), store.held("other")], [{}, {}]);
  realm.call("ask", { name: "hold" });
  assert.deepEqual(Object.values(store.held("other")), [1]);
});

test("reads and handles have limits", () => {
  const { realm, store } = setUp();
  assert.deepEqual(realm.query("wander", long), [4096, 3, 0]);
  realm.callWith([], "crowd");
  realm.callWith([], "crowd");
  assert.deepEqual(store.held("test"), {});
});
