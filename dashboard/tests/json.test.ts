import assert from "node:assert/strict";
import { test } from "node:test";
import { type Json, read, readAnswer, write } from "../src/json.ts";

test("large integers keep their digits", () => {
  const text = '{"id":18446744073709551615,"low":-9223372036854775808,"small":42,"half":0.5}';
  assert.equal(write(read(text)), text);
  assert.equal(write(readAnswer(text)), text);
  assert.equal(typeof (readAnswer('{"a":9007199254740993}') as { a: Json }).a, "bigint");
  assert.equal(write(readAnswer('{"t":1766312538000000}')), '{"t":1766312538000000}');
});

test("what JSON.parse reads, it reads the same", () => {
  const texts = [
    "null",
    ' [ 1 , -0.5e3 , true , false , null , "" ] ',
    '{"a":{"b":[{}]},"":[[]],"\\u00e9\\n":"\\"\\\\ \\ud83d\\ude00"}',
  ];
  for (const text of texts) assert.deepEqual(read(text), JSON.parse(text));
});

test("a mistake is told with its place", () => {
  const mistakes: [string, RegExp][] = [
    ["", /Line 1, column 1: a value is missing/],
    ['{"a": 1,\n "b" 2}', /Line 2, column 6: a colon is missing after "b"/],
    ['{"a": 1 "b": 2}', /a comma or } is missing/],
    ["{a: 1}", /a name in "quotes" is missing/],
    ['{"a": 1, "a": 2}', /the name "a" appears twice/],
    ["[1, hello]", /strings need quotes/],
    ["[1] 2", /unexpected text after the value/],
    ['"open', /is not closed/],
    ["01", /unexpected text after the value/],
    ["[".repeat(1_000), /nested more than/],
  ];
  for (const [text, words] of mistakes) assert.throws(() => read(text), words, text);
});

test("names that mean something to JavaScript are names", () => {
  const value = read('{"__proto__": {"polluted": true}, "constructor": 1}');
  assert.equal(write(value), '{"__proto__":{"polluted":true},"constructor":1}');
  assert.equal(({} as { polluted?: boolean }).polluted, undefined);
});

test("what a screen would obey is written out", () => {
  assert.equal(write("a\u202eb\u0007\u009b"), '"a\\u202eb\\u0007\\u009b"');
  assert.equal(write("\u{1F469}\u200d\u{1F373}"), '"\u{1F469}\u200d\u{1F373}"');
  assert.equal(write({ a: [1, {}], b: [] }, 2), '{\n  "a": [\n    1,\n    {}\n  ],\n  "b": []\n}');
});
