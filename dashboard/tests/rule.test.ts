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
import { silentChoiceOf, targetsOf } from "../src/automations/targets.ts";
import { timeParts } from "../src/automations/times.ts";
import type { Rule } from "../src/automations/types.ts";
import type { SafeState } from "../src/devices.ts";
import { type InputKind, positionOf, positionWords } from "../src/switches.ts";

const SERIES = "mqtt-in/cellar/humidity";
const FULL: Rule = {
  name: "dry",
  when: { kind: "limit", series: SERIES, below: 0, release: 2.5 },
  for_seconds: 77,
  only_between: { from: "sunset-1h30m", to: "06:00" },
  only_if: { series: "a/b/c", above: null, below: -1 },
  zone: "Europe/Berlin",
  on: { operation: "action:command.beep.v1", input: { node: "pi", frequency_hz: 440 } },
  off: { operation: "action:kv.put.v1", input: { key: "/a", value: "b" } },
  silent: "keep",
  gap_seconds: 45,
  also_series: ["a/b/d"],
  all: true,
  crossing: true,
  also_if: [{ series: "a/b/e", above: 1.125, below: null }],
  also_on: [{ operation: "action:jobs.dispatch.v1", input: { type: "scan" } }],
  also_off: [{ operation: "action:alarm.notify.v1", input: { text: "Dry", mqtt: true } }],
  days: ["mon", "sun"],
  place: { latitude: -33.9, longitude: 0 },
  stay_seconds: 0,
};

test("the form loses nothing of a rule from the command line", () => {
  const job = { type: "scan", arguments: { deep: true }, priority: 3 };
  const on = { operation: "action:jobs.dispatch.v1", input: job };
  const common = { name: "a", for_seconds: 0, gap_seconds: 0, on };
  const rules: Rule[] = [
    FULL,
    { ...common, when: FULL.when, also_if: [{ series: SERIES, above: 1, below: 2 }] },
    { ...common, when: { kind: "time", at: "6:30" }, silent: "off" },
    { ...common, when: { kind: "change", series: SERIES } },
    { ...common, when: { kind: "time", at: "07:00", until: "08:00" }, off: on },
    { ...common, when: { kind: "need", id: "backup" }, for_seconds: 60 },
  ];
  for (const rule of rules) assert.deepEqual(ruleOf(draftOf(rule)), rule);
});

test("fields that the form hides are not sent", () => {
  const rule = ruleOf({ ...draftOf(FULL), verb: "change", from: "22:00" });
  const hidden = ["off", "also_off", "also_series", "all", "crossing", "stay_seconds", "place"];
  assert.deepEqual(
    hidden.filter((field) => field in rule),
    [],
  );
  assert.equal(rule.for_seconds, 0);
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

test("a time from the command line fits the fields of the form", () => {
  assert.deepEqual(timeParts("6:30"), { sun: "", rest: "06:30" });
  assert.deepEqual(timeParts("Sunset - 5m"), { sun: "sunset", rest: "-5m" });
});

const VALVE = { topic: "valve/set", on: "OPEN", off: "CLOSE" };

test("the form asks about silence unless a safe state settles it", () => {
  const off = {
    operation: "action:mqtt.publish.v1",
    input: { topic: VALVE.topic, payload: "open" },
  };
  const rule = { ...FULL, also_off: [off] };
  const choiceWith = (...states: (SafeState | null)[]) => {
    const devices = states.map((safe, at) => ({
      name: `valve/${at}`,
      command: VALVE,
      safe,
      rules: [],
    }));
    return silentChoiceOf(rule, targetsOf(rule, devices, {}));
  };
  assert.equal(choiceWith(), "needed");
  assert.equal(choiceWith(null), "optional");
  assert.equal(choiceWith("none"), "optional");
  assert.equal(choiceWith("off"), "needless");
  assert.equal(choiceWith(null, "on"), "needless", "of twins, the controlled one counts");
});

test("a switch may be moving, and may have its own words", () => {
  assert.deepEqual([0, 0.5, 1, 40, null].map(positionOf), ["off", "moving", "on", "on", null]);
  const words = ["OPEN", "ON", '{"state":1}'].map((on) => positionWords("on", { ...VALVE, on }));
  assert.deepEqual(words, ["on (OPEN)", "on", "on"]);
});
