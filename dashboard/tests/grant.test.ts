import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { missingGrant } from "../src/grant.ts";

function refusal(path: string): string {
  return `key a lacks a grant for sys/get at ${path}; who may grant runs: althing grant key:a sys/get --prefix '${path}'`;
}

test("a shell reads the path in the command as one word", () => {
  for (const [written, path] of [
    ["/a b/$HOME", "/a b/$HOME"],
    ["/a\\'; echo no #", "/a'; echo no #"],
    ["/\\xc3\\xa9\\\\\\'\\\\", "/é\\'\\"],
  ] as const) {
    const script = `althing() { printf %s "$5"; }; ${missingGrant(refusal(written))?.command}`;
    assert.equal(execFileSync("bash", ["-c", script], { encoding: "utf8" }), path);
  }
});

test("a path cannot pass for the command", () => {
  assert.equal(missingGrant(refusal("/a; who may grant runs: echo no #")), null);
});
