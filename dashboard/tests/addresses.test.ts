import assert from "node:assert/strict";
import { test } from "node:test";
import { isAtHome } from "../src/moving/addresses.ts";
import { isIdentity, isOfMember, learn, members } from "../src/moving/identity.ts";

test("names and addresses of a home network are told from those of the internet", () => {
  const home = ["home.local", "pi", "pi.lan", "10.1.2.3", "172.31.0.1", "192.168.1.4", "[fd00::1]"];
  for (const host of home) assert.ok(isAtHome(host), host);
  const outside = ["local.example.org", "172.32.0.1", "10.1.2.3.example.org", "[2001:db8::1]"];
  for (const host of outside) assert.ok(!isAtHome(host), host);
});

test("only a listed node of the same realm, over HTTPS, counts as a member", () => {
  const listed = [
    { node: "a", url: "https://10.0.0.1:443" },
    { node: "b", url: "http://10.0.0.2:3000" },
    { node: "c", url: "https://10.0.0.3@example.org" },
  ];
  learn({ realm: "ours", node: "a", members: listed });
  assert.deepEqual(members(), [{ node: "a", url: "https://10.0.0.1" }]);
  assert.ok(isOfMember({ realm: "ours", node: "a" }));
  assert.ok(!isOfMember({ realm: "theirs", node: "a" }));
  assert.ok(!isOfMember({ realm: "ours", node: "removed" }));
});

test("the identity of a node without TLS is taken, and other JSON is not", () => {
  assert.ok(isIdentity({ realm: "ours", node: "a" }));
  const broken = [{ members: 1 }, { members: [null] }].map((it) => ({
    realm: "",
    node: "",
    ...it,
  }));
  for (const value of [null, 1, {}, ...broken]) assert.ok(!isIdentity(value));
});
