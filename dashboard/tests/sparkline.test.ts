import assert from "node:assert/strict";
import { test } from "node:test";
import { sparklineOf } from "../src/sparkline.ts";

function pathOf(mean: (number | null)[]): string | undefined {
  const times_us = mean.map((_, at) => at * 1e6);
  return sparklineOf({ unit: "%", times_us, mean }, [0, 4])?.path;
}

test("a gap parts the line, and a value between gaps is a dot", () => {
  assert.equal(pathOf([40, 60, null, 50]), "M0.0 100.0h0L25.0 0.0M75.0 50.0h0");
});

test("a difference that nobody can tell looks small", () => {
  assert.equal(pathOf([50, 50.1]), "M0.0 55.0h0L25.0 45.0");
});

test("a time without numbers has no line", () => {
  assert.equal(pathOf([null]), undefined);
});
