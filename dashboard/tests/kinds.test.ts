import assert from "node:assert/strict";
import { test } from "node:test";
import { kindOf } from "../src/capsules/kinds.ts";

test("the file that macOS keeps beside a picture is not a picture", () => {
  const paths = ["/card/._a.jpg", "._a.jpg", "/card/a._b.jpg", "/._card/a.jpg"];
  assert.deepEqual(
    paths.map((path) => kindOf({ path, content_type: "image/jpeg" })),
    [null, null, "picture", "picture"],
  );
});
