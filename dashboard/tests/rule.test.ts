import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Draft,
  draftOf,
  fitted,
  freeName,
  newDraft,
  ruleOf,
} from "../src/automations/draft.ts";
import type { Rule } from "../src/automations/types.ts";
import type { InputKind } from "../src/switches.ts";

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

test("numbers are read as a phone writes them", () => {
  const limitOf = (limit: string) => ruleOf({ ...newDraft(SERIES), limit }).when;
  const above = (above: number | null) => ({ kind: "limit", series: SERIES, above, release: null });
  assert.deepEqual([" 65 ", "−2,5", "1e-7"].map(limitOf), [65, -2.5, 1e-7].map(above));
  for (const bad of ["", "0x10", "1e999", "6 5", "1,500"])
    assert.deepEqual(limitOf(bad), above(null));
});

test("a name in any script gives an id that no other automation has", () => {
  const taken = ["automation", "automation-2", "dry-cellar"];
  const ids = ["", "Lüfter Keller", "Dry cellar", "Вентилятор"].map((title) =>
    freeName(newDraft(SERIES), title, taken),
  );
  assert.deepEqual(ids, ["cellar-humidity", "lufter-keller", "dry-cellar-2", "automation-3"]);
});

test("a state and a button need no limit, but a saved limit stays", () => {
  const whenOf = (draft: Draft, kind: InputKind) => ruleOf(fitted(draft, kind)).when;
  const isOn = { kind: "limit", series: SERIES, above: 0.5, release: null } as const;
  assert.deepEqual(whenOf(newDraft(SERIES), "state"), isOn);
  assert.deepEqual(whenOf(newDraft(SERIES), "button"), { kind: "change", series: SERIES });
  for (const kind of ["state", "button"] as const) {
    assert.deepEqual(whenOf(draftOf(FULL), kind), FULL.when);
    assert.deepEqual(whenOf(draftOf({ ...FULL, when: isOn }), kind), isOn);
  }
});
