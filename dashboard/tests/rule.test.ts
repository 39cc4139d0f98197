import assert from "node:assert/strict";
import { test } from "node:test";
import { draftOf, nameOf, newDraft, numberOf, ruleOf } from "../src/automations/draft.ts";
import type { Rule } from "../src/automations/types.ts";

const SERIES = "mqtt-in/cellar/humidity";
const FULL: Rule = {
  name: "dry",
  when: { kind: "limit", series: SERIES, below: 0, release: 2.5 },
  for_seconds: 77,
  only_between: { from: "22:00", to: "06:00" },
  only_if: { series: "a/b/c", above: null, below: -1 },
  zone: "Europe/Berlin",
  on: { operation: "action:command.beep.v1", input: { node: "pi", frequency_hz: 440 } },
  off: { operation: "action:kv.put.v1", input: { key: "/a", value: "b" } },
  silent: "keep",
  gap_seconds: 45,
};

test("the form loses nothing of a rule from the command line", () => {
  const job = { type: "scan", arguments: { deep: true }, priority: 3 };
  const on = { operation: "action:jobs.dispatch.v1", input: job };
  const common = { name: "a", for_seconds: 0, gap_seconds: 0, zone: "UTC", on };
  const rules: Rule[] = [
    FULL,
    { ...common, when: { kind: "change", series: SERIES } },
    { ...common, when: { kind: "time", at: "07:00", until: "08:00" }, off: on },
    { ...common, when: { kind: "need", id: "backup" }, for_seconds: 60 },
  ];
  for (const rule of rules) assert.deepEqual(ruleOf(draftOf(rule)), rule);
});

test("fields that the form hides are not sent", () => {
  const { off, for_seconds } = ruleOf({ ...draftOf(FULL), verb: "change" });
  assert.deepEqual([off, for_seconds], [undefined, 0]);
});

test("numbers and names are read as a phone writes them", () => {
  assert.deepEqual([" 65 ", "−2,5", "1e-7"].map(numberOf), [65, -2.5, 1e-7]);
  assert.deepEqual(["", "0x10", "1e999", "6 5"].map(numberOf), [null, null, null, null]);
  assert.equal(nameOf(newDraft(SERIES)), "cellar-humidity");
  assert.equal(nameOf({ ...newDraft(SERIES), name: "Dry cellar " }), "dry-cellar");
});
