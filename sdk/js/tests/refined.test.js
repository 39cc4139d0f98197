import assert from "node:assert/strict";
import { test } from "node:test";
import { bool, choice, either, list, map, object, text, u32, u64 } from "althing";

test("bounds hold, and stand in the schema", () => {
  for (const [type, fits, tooSmall, tooLarge, keywords] of [
    [u32, 2, 1, 4, ["minimum", "maximum"]],
    [u64, 3, 0, 9, ["minimum", "maximum"]],
    [text, "😀😀😀", "😀", "abcd", ["minLength", "maxLength"]],
    [list(u32), [1, 2], [], [1, 2, 3, 4], ["minItems", "maxItems"]],
    [map(u32), { a: 1, b: 2 }, {}, { a: 1, b: 2, c: 3, d: 4 }, ["minProperties", "maxProperties"]],
  ]) {
    const bounded = type.min(2).max(3);
    assert.deepEqual(bounded.decode(fits), type.decode(fits));
    assert.throws(() => bounded.decode(tooSmall), /expected at least 2/);
    assert.throws(() => bounded.decode(tooLarge), /expected at most 3/);
    assert.deepEqual(
      keywords.map((name) => bounded.schema()[name]),
      [2, 3],
    );
  }
  assert.throws(() => bool.min(1), /works on numbers, text, lists and maps/);
});

test("a default and a text outlast further refinement", () => {
  const type = object({ name: text.or("x").about("A name.").min(1) });
  assert.deepEqual(type.decode({}), { name: "x" });
  const expected = { type: "string", description: "A name.", minLength: 1, default: "x" };
  assert.deepEqual(type.schema().properties.name, expected);
});

test("of several forms, the error names the one that was meant", () => {
  const type = either(object({ add: u32 }), object({ name: text }), choice("reset"));
  assert.equal(type.decode("reset"), "reset");
  assert.throws(() => type.decode({ name: 1 }), { message: /^`name`: invalid type/ });
  assert.throws(() => type.decode(1), /fits none of the 3 forms/);
  assert.equal(type.schema().anyOf.length, 3);
});
